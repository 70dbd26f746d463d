// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// Several membership changes that take effect together (paper §6: joint consensus). The same as <c>raftpb.ConfChangeV2</c>. Immutable.
/// </summary>
public sealed class ConfChangeV2
{
    private readonly ConfChangeSingle[] _changes;

    /// <summary>Creates a change.</summary>
    /// <param name="changes">The changes of single members. An empty list with <see cref="ConfChangeTransition.Auto"/> leaves a joint
    /// configuration.</param>
    /// <param name="transition">The way in which the changes take effect.</param>
    /// <param name="context">Data of the program.</param>
    public ConfChangeV2(
        IEnumerable<ConfChangeSingle> changes,
        ConfChangeTransition transition = ConfChangeTransition.Auto,
        ReadOnlyMemory<byte> context = default
    )
    {
        _changes = [.. changes];
        Transition = transition;
        Context = context;
    }

    /// <summary>Gets the change that leaves the joint configuration.</summary>
    public static ConfChangeV2 Leave { get; } = new([]);

    /// <summary>Gets the changes of single members, in order.</summary>
    public IReadOnlyList<ConfChangeSingle> Changes => _changes;

    /// <summary>Gets the way in which the changes take effect.</summary>
    public ConfChangeTransition Transition { get; }

    /// <summary>Gets the data of the program.</summary>
    public ReadOnlyMemory<byte> Context { get; }

    /// <summary>Gets whether this change leaves a joint configuration.</summary>
    public bool IsLeave => _changes.Length == 0 && Transition == ConfChangeTransition.Auto;

    /// <summary>Returns whether this change uses a joint configuration, and whether the leader leaves that automatically.</summary>
    internal (bool Joint, bool AutoLeave) EnterJoint()
    {
        bool joint = Transition != ConfChangeTransition.Auto || _changes.Length > 1;
        return (joint, joint && Transition != ConfChangeTransition.JointExplicit);
    }

    /// <summary>Encodes this change in etcd's protobuf format.</summary>
    /// <returns>The data of an entry of type <see cref="EntryType.ConfChangeV2"/>; empty for <see cref="Leave"/>.</returns>
    public byte[] Encode() => ConfChangeCodec.Encode(this);

    /// <summary>Decodes a change that <see cref="Encode"/> or an etcd member created. Unknown fields are skipped.</summary>
    /// <param name="data">The data of an entry.</param>
    /// <exception cref="FormatException">The data is not a valid change. The message contains the position.</exception>
    public static ConfChangeV2 Decode(ReadOnlySpan<byte> data) => ConfChangeCodec.DecodeV2(data);
}
