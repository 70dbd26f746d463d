// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>Lets a few pieces of work per key run at once, in order of arrival. Runs only in one mailbox.</summary>
internal sealed class KeyedLimit(int limit)
{
    private readonly Dictionary<string, List<TaskCompletionSource>> _lines = new(StringComparer.Ordinal);

    public async Task<T> RunAsync<T>(string key, Func<Task<T>> work, CancellationToken cancellationToken)
    {
        _lines.TryAdd(key, []);
        List<TaskCompletionSource> line = _lines[key];
        var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        line.Add(turn);
        try
        {
            if (line.Count > limit)
            {
                using CancellationTokenRegistration registration = cancellationToken.Register(() => turn.TrySetCanceled(cancellationToken));
                await turn.Task;
            }

            return await work();
        }
        finally
        {
            line.Remove(turn);
            line.ElementAtOrDefault(limit - 1)?.TrySetResult();
            if (line.Count == 0)
            {
                _lines.Remove(key);
            }
        }
    }
}
