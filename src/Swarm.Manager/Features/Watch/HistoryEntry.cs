// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The changes of one log entry, as the watch history keeps them. Immutable.</summary>
/// <remarks>
/// Jobs change thousands of resources per second, and each is a dozen heap objects. Keeping those alive for the length of the history makes
/// the garbage collector promote them all, so entries that change only resources are serialized. Other objects share their specs in
/// memory, and would grow.
/// </remarks>
internal sealed class HistoryEntry
{
    private const int EntryBytes = 128;
    private const int ChangeBytes = 1024;

    private readonly IReadOnlyList<StoreChange>? _changes;
    private readonly byte[]? _serialized;

    public HistoryEntry(FeedItem item)
    {
        Index = item.Index;
        Count = item.Changes.Count;
        if (item.Changes.All(static change => change.Subject is Resource))
        {
            _serialized = Serialize(item.Changes);
            Bytes = EntryBytes + _serialized.Length;
        }
        else
        {
            _changes = item.Changes;
            Bytes = EntryBytes + _changes.Sum(static change => ChangeBytes + ((change.Subject as Resource)?.Payload?.Value.Length ?? 0L));
        }
    }

    public ulong Index { get; }

    public int Count { get; }

    /// <summary>Gets the approximate memory that this entry keeps alive.</summary>
    public long Bytes { get; }

    public IReadOnlyList<StoreChange> GetChanges() => _changes ?? Parse(_serialized!);

    private static byte[] Serialize(IReadOnlyList<StoreChange> changes)
    {
        var message = new WatchMessage { Events = { Capacity = changes.Count } };
        foreach (StoreChange change in changes)
        {
            message.Events.Add(new WatchMessage.Types.Event { OldObject = Wrap(change.Old), Object = Wrap(change.New) });
        }

        return message.ToByteArray();

        static Api.Objects.Object? Wrap(IStoreObject? resource) => resource is null ? null : new() { Resource = (Resource)resource };
    }

    private static StoreChange[] Parse(byte[] serialized) =>
        [
            .. from change in WatchMessage.Parser.ParseFrom(serialized).Events
            let action = change switch
            {
                { OldObject: null } => ChangeAction.Create,
                { Object: null } => ChangeAction.Remove,
                _ => ChangeAction.Update,
            }
            select new StoreChange(action, change.OldObject?.Resource, change.Object?.Resource),
        ];
}
