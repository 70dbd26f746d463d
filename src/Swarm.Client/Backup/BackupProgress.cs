// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>How far a backup with data, or its restore, has come.</summary>
/// <param name="Subject">The volumes or the workspace that it is working on, such as "volume rows on node-1".</param>
/// <param name="Step">What it is doing. <see cref="DataStep.Copying"/> is the transfer to or from the file.</param>
/// <param name="DoneBytes">The bytes that this step has processed.</param>
public readonly record struct BackupProgress(string Subject, DataStep Step, long DoneBytes);

/// <summary>Reports the progress of one subject.</summary>
internal sealed class SubjectProgress(IProgress<BackupProgress>? progress, string subject) : IProgress<DataProgress>
{
    private long _copied;

    public void Report(DataProgress value) => progress?.Report(new BackupProgress(subject, value.Step, value.DoneBytes));

    public void AddCopied(int bytes) => Report(new DataProgress(DataStep.Copying, _copied += bytes, null));
}
