// SPDX-License-Identifier: Apache-2.0
using System.Collections;

namespace Swarm.Jobs;

/// <summary>The logging scope for a job attempt. Immutable.</summary>
internal sealed class JobLogScope(JobAttempt attempt) : IReadOnlyList<KeyValuePair<string, object?>>
{
    public int Count => 4;

    public KeyValuePair<string, object?> this[int index] =>
        index switch
        {
            0 => new("JobQueue", attempt.Queue),
            1 => new("JobId", attempt.JobId),
            2 => new("JobAttempt", attempt.Number),
            3 => new("JobKind", attempt.Kind),
            _ => throw new ArgumentOutOfRangeException(nameof(index)),
        };

    public IEnumerator<KeyValuePair<string, object?>> GetEnumerator() =>
        Enumerable.Range(0, Count).Select(index => this[index]).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    public override string ToString() =>
        $"JobQueue:{attempt.Queue} JobId:{attempt.JobId} JobAttempt:{attempt.Number} JobKind:{attempt.Kind}";
}
