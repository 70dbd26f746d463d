// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>
/// Everything that starts and stops with a manager. The items start, and later stop, in the order in which they were added. So connections
/// to other managers close before the services that use them. Not thread-safe.
/// </summary>
internal sealed class StartStopList : IAsyncDisposable
{
    private readonly List<(Action Start, Func<ValueTask> Stop)> _items = [];

    /// <summary>Adds an item.</summary>
    /// <param name="start">Starts the item. It must return immediately.</param>
    /// <param name="stop">Stops the item, also if it was not started.</param>
    public void Add(Action start, Func<ValueTask> stop) => _items.Add((start, stop));

    /// <summary>Adds an item, and returns it.</summary>
    public T Add<T>(T item)
        where T : IStartable
    {
        Add(item.Start, item.DisposeAsync);
        return item;
    }

    public void Start() => _items.ForEach(static item => item.Start());

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        foreach ((_, Func<ValueTask> stop) in _items)
        {
            await stop();
        }
    }
}

/// <summary>A service that works from the start of the manager until it is disposed.</summary>
internal interface IStartable : IAsyncDisposable
{
    /// <summary>Starts the work, and returns immediately.</summary>
    void Start();
}
