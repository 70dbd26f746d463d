// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Reads the state of a cluster from the protobuf message <c>docker.swarmkit.v1.Snapshot</c>. Protobuf libraries read a message of at most
/// 2 GiB. This class has no limit, because it reads one object at a time. It needs memory for the largest object only. Not thread-safe.
/// </summary>
/// <param name="content">The snapshot. The caller disposes it.</param>
public sealed class SnapshotReader(Stream content)
{
    private readonly ProtobufFieldReader _fields = new(content);

    /// <summary>The members of the Raft group. Complete after all objects were read.</summary>
    public ClusterSnapshot Membership { get; } = new();

    /// <summary>Reads the objects. Call this method once.</summary>
    /// <returns>The objects, in the order of the snapshot. Each object is read when the caller requests it.</returns>
    /// <exception cref="InvalidDataException">The content is incomplete, or it is not a snapshot.</exception>
    public IEnumerable<IStoreObject> ReadObjects()
    {
        while (_fields.TryNext(long.MaxValue, out ProtobufField field))
        {
            if (field is not { Number: Snapshot.StoreFieldNumber, IsMessage: true })
            {
                ReadOther(field);
                continue;
            }

            long end = _fields.Position + field.Length;
            while (_fields.TryNext(end, out ProtobufField item))
            {
                if (item.IsMessage && SnapshotFields.Find(item.Number) is { } kind)
                {
                    yield return (IStoreObject)_fields.Read(item, kind.Parser);
                }
                else
                {
                    _fields.Skip(item);
                }
            }
        }
    }

    /// <summary>Reads the members of the Raft group, but no objects. Call this method instead of <see cref="ReadObjects"/>.</summary>
    /// <returns>The members.</returns>
    /// <exception cref="InvalidDataException">The content is incomplete, or it is not a snapshot.</exception>
    public ClusterSnapshot ReadMembership()
    {
        while (_fields.TryNext(long.MaxValue, out ProtobufField field))
        {
            ReadOther(field);
        }

        return Membership;
    }

    /// <summary>Reads all objects into a state.</summary>
    /// <param name="index">The index of the last log entry that the snapshot contains.</param>
    /// <returns>The state.</returns>
    /// <exception cref="InvalidDataException">The content is incomplete, or it is not a snapshot.</exception>
    /// <exception cref="Swarm.Core.SwarmException"><see cref="Swarm.Core.SwarmErrorCode.InvalidArgument"/>: the snapshot violates a rule of
    /// the store.</exception>
    public StoreView ReadState(ulong index) => StoreView.FromObjects(index, ReadObjects());

    private void ReadOther(ProtobufField field)
    {
        if (field is { Number: Snapshot.MembershipFieldNumber, IsMessage: true })
        {
            Membership.MergeFrom((ClusterSnapshot)_fields.Read(field, ClusterSnapshot.Parser));
        }
        else
        {
            _fields.Skip(field);
        }
    }
}
