// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// An immutable set of membership changes that take effect together (paper §6: joint consensus), equivalent to <c>raftpb.ConfChangeV2</c>.
/// </summary>
public sealed class ConfChangeV2
{
    private readonly ConfChangeSingle[] _changes;

    /// <summary>Creates a change.</summary>
    /// <param name="changes">
    /// The individual changes. An empty list with <see cref="ConfChangeTransition.Auto"/> leaves a joint configuration.
    /// </param>
    /// <param name="transition">How the changes take effect.</param>
    /// <param name="context">Application-defined data.</param>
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

    /// <summary>Gets the individual changes, in order.</summary>
    public IReadOnlyList<ConfChangeSingle> Changes => _changes;

    /// <summary>Gets how the changes take effect.</summary>
    public ConfChangeTransition Transition { get; }

    /// <summary>Gets the application-defined data.</summary>
    public ReadOnlyMemory<byte> Context { get; }

    /// <summary>Gets whether this change leaves a joint configuration.</summary>
    public bool IsLeave => _changes.Length == 0 && Transition == ConfChangeTransition.Auto;

    /// <summary>Returns whether this change enters a joint configuration, and whether the leader leaves it automatically.</summary>
    internal (bool Joint, bool AutoLeave) EnterJoint()
    {
        bool joint = Transition != ConfChangeTransition.Auto || _changes.Length > 1;
        return (joint, joint && Transition != ConfChangeTransition.JointExplicit);
    }

    /// <summary>Encodes this change in etcd's protobuf format.</summary>
    /// <returns>The payload for an <see cref="EntryType.ConfChangeV2"/> entry, which is empty for <see cref="Leave"/>.</returns>
    public byte[] Encode() => ConfChangeCodec.Encode(this);

    /// <summary>Decodes a change produced by <see cref="Encode"/> or by etcd. Unknown fields are skipped.</summary>
    /// <param name="data">The entry's payload.</param>
    /// <exception cref="FormatException">The data is not a valid change.</exception>
    public static ConfChangeV2 Decode(ReadOnlySpan<byte> data) => ConfChangeCodec.DecodeV2(data);
}
