// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;
using Object = Swarm.Api.Objects.Object;

namespace Swarm.Manager;

/// <summary>Converts committed changes to watch messages. Removes keys and secret data, like the responses of the control API.</summary>
internal static class WatchEvents
{
    /// <summary>Creates the messages for the changes of one log entry. Creates none if no change matches the filter.</summary>
    /// <param name="item">The changes.</param>
    /// <param name="filter">Selects the changes.</param>
    /// <param name="withOld">True to include the previous object in updates.</param>
    /// <param name="known">The version that the watcher has reached.</param>
    /// <param name="maxBytes">The approximate maximum size of one message in bytes.</param>
    /// <returns>The messages. Only the last message has the version of this log entry. So a watcher that resumes after an earlier message
    /// receives the complete entry again.</returns>
    public static IEnumerable<WatchMessage> CreateMessages(FeedItem item, WatchFilter filter, bool withOld, ulong known, int maxBytes)
    {
        var message = new WatchMessage();
        int bytes = 0;
        foreach (StoreChange change in item.Changes)
        {
            WatchActionKind action = WatchFilter.ToKind(change.Action);
            if (!filter.Matches(action, change.Subject))
            {
                continue;
            }

            var watchEvent = new WatchMessage.Types.Event { Action = action, Object = Wrap(change.Subject) };
            if (withOld && change is { Action: ChangeAction.Update, Old: { } old })
            {
                watchEvent.OldObject = Wrap(old);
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
            message.Version = new ObjectVersion { Index = item.Index };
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
