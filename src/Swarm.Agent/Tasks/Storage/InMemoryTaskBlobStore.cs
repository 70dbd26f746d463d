// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Swarm.Core;

namespace Swarm.Agent.Tasks;

/// <summary>The blobs of an <see cref="InMemoryTaskStateStore"/>. Not thread-safe.</summary>
internal sealed class InMemoryTaskBlobStore : ITaskBlobStore
{
    private readonly Dictionary<string, Dictionary<string, List<byte>>> _tasks = [];

    public long Quota { get; set; } = 1L << 30;

    public long UsedBytes { get; private set; }

    public Task<IReadOnlyDictionary<string, long>> ListAsync(string taskId, CancellationToken cancellationToken = default) =>
        Task.FromResult<IReadOnlyDictionary<string, long>>(Of(taskId).ToDictionary(static b => b.Key, static b => (long)b.Value.Count));

    public Task<byte[]> ReadAsync(string taskId, string name, long offset, int count, CancellationToken cancellationToken = default)
    {
        Span<byte> blob = CollectionsMarshal.AsSpan(Of(taskId).GetValueOrDefault(name));
        int start = (int)Math.Min(offset, blob.Length);
        return Task.FromResult(blob.Slice(start, Math.Min(count, blob.Length - start)).ToArray());
    }

    public Task WriteAsync(
        string taskId,
        string name,
        long offset,
        ReadOnlyMemory<byte> data,
        bool flush,
        CancellationToken cancellationToken = default
    )
    {
        if (!flush && UsedBytes + data.Length > Quota)
        {
            return Task.FromException(new SwarmException(SwarmErrorCode.ResourceExhausted, "the node's task data quota is exhausted"));
        }

        _tasks.TryAdd(taskId, []);
        _tasks[taskId].TryAdd(name, []);
        List<byte> blob = _tasks[taskId][name];
        int replaced = blob.Count - (int)offset;
        blob.RemoveRange((int)offset, replaced);
        blob.AddRange(data.Span);
        UsedBytes += data.Length - replaced;
        return Task.CompletedTask;
    }

    public Task DeleteAsync(string taskId, string? name, CancellationToken cancellationToken = default)
    {
        if (name is null)
        {
            Delete(taskId);
        }
        else if (Of(taskId).Remove(name, out List<byte>? blob))
        {
            UsedBytes -= blob.Count;
        }

        return Task.CompletedTask;
    }

    public Task PruneAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default)
    {
        _tasks.Keys.Except(knownTaskIds).ToList().ForEach(Delete);
        return Task.CompletedTask;
    }

    private Dictionary<string, List<byte>> Of(string taskId) => _tasks.GetValueOrDefault(taskId) ?? [];

    private void Delete(string taskId)
    {
        UsedBytes -= Of(taskId).Values.Sum(static blob => (long)blob.Count);
        _tasks.Remove(taskId);
    }
}
