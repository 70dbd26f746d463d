// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;
using Object = Swarm.Api.Objects.Object;

namespace Swarm.Manager;

/// <summary>Converts committed changes to watch messages, redacting keys and secret data as the control API does.</summary>
internal static class WatchEvents
{
    /// <summary>Creates messages for the changes in one log entry that match the filter, if any.</summary>
    /// <param name="index">The entry's log index.</param>
    /// <param name="changes">The entry's changes.</param>
    /// <param name="filter">The watch filter.</param>
    /// <param name="withOld">True to include the previous object in updates.</param>
    /// <param name="known">The last version the watcher has seen.</param>
    /// <param name="maxBytes">The approximate maximum size of one message in bytes.</param>
    /// <returns>
    /// The messages. Only the last one carries this entry's version, so a watcher that resumes partway through receives the whole entry
    /// again.
    /// </returns>
    public static IEnumerable<WatchMessage> CreateMessages(
        ulong index,
        IReadOnlyList<StoreChange> changes,
        WatchFilter filter,
        bool withOld,
        ulong known,
        int maxBytes
    )
    {
        var message = new WatchMessage();
        int bytes = 0;
        foreach (StoreChange change in changes)
        {
            WatchActionKind action = WatchFilter.ToKind(change.Action);
            if (!filter.Matches(action, change.Subject))
            {
                continue;
            }

            var watchEvent = new WatchMessage.Types.Event { Action = action, Object = Wrap(change.Subject) };
            if (withOld && change.Action == ChangeAction.Update && change.Old is not null)
            {
                watchEvent.OldObject = Wrap(change.Old);
            }

            int size = watchEvent.CalculateSize();
            if (bytes > 0 && bytes + size > maxBytes)
            {
                message.Version = new ObjectVersion { Index = known };
                yield return message;
                message = new WatchMessage();
                bytes = 0;
            }

            message.Events.Add(watchEvent);
            bytes += size;
        }

        if (bytes > 0)
        {
            message.Version = new ObjectVersion { Index = index };
            yield return message;
        }
    }

    private static Object Wrap(IStoreObject o) =>
        o switch
        {
            Node x => new Object { Node = x },
            Service x => new Object { Service = x },
            Network x => new Object { Network = x },
            ClusterTask x => new Object { Task = x },
            Cluster x => new Object { Cluster = Redaction.Cluster(x) },
            Secret x => new Object { Secret = Redaction.Secret(x) },
            Resource x => new Object { Resource = x },
            Extension x => new Object { Extension = x },
            Config x => new Object { Config = x },
            Volume x => new Object { Volume = x },
            _ => new Object(),
        };
}
