// SPDX-License-Identifier: Apache-2.0
using System.Threading.Channels;
using Swarm.EngineApi.Systems;

namespace Swarm.EngineApi.Events;

/// <summary>
/// The events of the cluster for one client. Its memory is limited: if the client stops reading, it misses later events, as with Docker.
/// </summary>
/// <param name="filter">Selects the events.</param>
/// <param name="history">The last events before the subscription, from old to new.</param>
/// <param name="onDisposed">Ends the subscription.</param>
internal sealed class EventSubscription(EventFilter filter, IEnumerable<DockerEvent> history, Action<EventSubscription> onDisposed)
    : IDisposable
{
    /// <summary>The maximum number of events that wait for the client.</summary>
    public const int MaxWaiting = 1024;

    private readonly Channel<DockerEvent> _events = Channel.CreateBounded<DockerEvent>(
        new BoundedChannelOptions(MaxWaiting) { FullMode = BoundedChannelFullMode.DropWrite, SingleReader = true });

    /// <summary>Gets the selected events before the subscription.</summary>
    public IReadOnlyList<DockerEvent> History { get; } = [.. history.Where(filter.Matches)];

    /// <summary>Gets the selected events since the subscription.</summary>
    public ChannelReader<DockerEvent> Events => _events.Reader;

    /// <summary>Adds a new event. Never waits.</summary>
    public void Add(DockerEvent e)
    {
        if (filter.Matches(e))
        {
            _events.Writer.TryWrite(e);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => onDisposed(this);
}
