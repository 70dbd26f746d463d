// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace Swarm.Agent.Tasks;

/// <summary>One task's view of the blob store. Failures are logged and returned, never thrown. Runs only in the agent's mailbox.</summary>
internal sealed class TaskBlobs(ITaskBlobStore store, string taskId, ILogger logger)
{
    /// <summary>Gets the blobs that an earlier agent left behind, with their lengths.</summary>
    public IReadOnlyDictionary<string, long> Recovered { get; private set; } = new Dictionary<string, long>();

    /// <summary>Gets the most recent error.</summary>
    public string Problem { get; private set; } = "";

    public Task<bool> RecoverAsync() => TryAsync(async () => Recovered = await store.ListAsync(taskId));

    /// <summary>Reads exactly <paramref name="count"/> bytes, or returns null.</summary>
    public async Task<byte[]?> ReadAsync(string name, long offset, int count)
    {
        byte[] data = [];
        await TryAsync(async () => data = await store.ReadAsync(taskId, name, offset, count));
        return data.Length == count ? data : null;
    }

    public Task<bool> WriteAsync(string name, long offset, ReadOnlyMemory<byte> data, bool flush) =>
        TryAsync(() => store.WriteAsync(taskId, name, offset, data, flush));

    /// <summary>Keeps a program's input for the next agent. It needs no flush, because a reboot ends the program.</summary>
    public async Task<bool> StoreInputAsync(ProgramRecord record, ReadOnlyMemory<byte> input)
    {
        bool isInline = input.Length <= StoredBytes.MaxInlineBytes;
        record.Input = isInline ? new StoredBytes(0, ByteString.CopyFrom(input.Span)) : new StoredBytes(input.Length, ByteString.Empty);
        return isInline || await WriteAsync($"{record.Key}-in", 0, input, flush: false);
    }

    public async Task<byte[]?> ReadInputAsync(ProgramRecord record) =>
        record.Input.BlobLength == 0
            ? record.Input.Tail.ToByteArray()
            : await ReadAsync($"{record.Key}-in", 0, (int)record.Input.BlobLength);

    public Task DeleteInputAsync(ProgramRecord record)
    {
        bool hasBlob = record.Input.BlobLength > 0;
        record.Input = StoredBytes.Empty;
        return hasBlob ? DeleteAsync($"{record.Key}-in") : Task.CompletedTask;
    }

    public Task DeleteAsync(string? name) => TryAsync(() => store.DeleteAsync(taskId, name));

    private async Task<bool> TryAsync(Func<Task> call)
    {
        try
        {
            await call();
            return true;
        }
        catch (Exception e)
        {
            if (e.Message != Problem)
            {
                Problem = e.Message;
                TaskRunnerLog.BlobsFailed(logger, e.Message);
            }

            return false;
        }
    }
}
