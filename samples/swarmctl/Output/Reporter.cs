// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Samples.Swarmctl;

/// <summary>
/// Reports progress synchronously, one value at a time. <see cref="Progress{T}"/> posts to other threads, which can reorder reports.
/// </summary>
internal sealed class Reporter<T>(Action<T> report) : IProgress<T>
{
    private readonly Lock _lock = new();

    public void Report(T value)
    {
        lock (_lock)
        {
            report(value);
        }
    }
}
