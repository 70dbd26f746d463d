// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking.Netlink;
using static Swarm.Networking.Ipsec.IpsecWire;

namespace Swarm.Networking.Ipsec;

/// <summary>
/// A set of security association and policy changes that <see cref="IpsecClient.Apply(IpsecBatch)"/> sends together. Batches are not
/// transactional: the kernel applies changes in order and continues past failures. Not thread-safe.
/// </summary>
internal sealed class IpsecBatch
{
    private const int ProtocolNotSupported = 93;

    private const string NoEsp =
        "this kernel does not support ESP, which encrypted networks require. Load its modules with 'modprobe -a esp4 esp6'";

    private readonly List<(Message Type, string Operation, FormattableString Target)> _changes = [];

    /// <summary>The number of changes.</summary>
    public int Count => _changes.Count;

    internal NetlinkBatch Messages { get; } = new();

    /// <summary>Clears the batch for reuse.</summary>
    public void Clear()
    {
        Messages.Clear();
        _changes.Clear();
    }

    /// <summary>
    /// Adds a security association. To update one, remove and re-add it in the same batch; packets sent in between are lost.
    /// </summary>
    /// <param name="association">The association to add. Fails with errno 17 if one with the same destination and SPI exists.</param>
    /// <exception cref="ArgumentException">The association has no key, or one of its other settings is out of range.</exception>
    public IpsecBatch Add(SecurityAssociation association)
    {
        if (association?.Key is null || association.ReplayWindow is < 0 or > 4096 || association.IcvBytes is not (8 or 12 or 16))
        {
            throw new ArgumentException(
                "it needs a key, a replay window of 0 to 4096, and an integrity check value of 8, 12 or 16 bytes",
                nameof(association)
            );
        }

        Begin(Message.NewAssociation, "add the security association", TextOf(association));
        Put(Messages, association);
        Messages.End();
        return this;
    }

    /// <summary>Removes an association.</summary>
    /// <param name="association">
    /// The association. Only its destination, SPI and mark are used. If it does not exist, the change fails (errno 3).
    /// </param>
    public IpsecBatch Remove(SecurityAssociation association)
    {
        Begin(Message.DeleteAssociation, "remove the security association", TextOf(association));
        PutId(Messages, association);
        Messages.End();
        return this;
    }

    /// <summary>Adds a policy, atomically replacing any with the same direction, selector and mark.</summary>
    public IpsecBatch Set(IpsecPolicy policy)
    {
        Begin(Message.UpdatePolicy, "set the IPsec policy", TextOf(policy));
        Put(Messages, policy);
        Messages.End();
        return this;
    }

    /// <summary>Removes a policy.</summary>
    /// <param name="policy">
    /// The policy to remove, identified by direction, selector and mark. Fails with errno 2 if it does not exist.
    /// </param>
    public IpsecBatch Remove(IpsecPolicy policy)
    {
        Begin(Message.DeletePolicy, "remove the IPsec policy", TextOf(policy));
        PutId(Messages, policy);
        Messages.End();
        return this;
    }

    /// <summary>Describes a change for use in a "cannot ..." error message.</summary>
    /// <param name="index">The zero-based index of the change.</param>
    /// <returns>The operation and its target.</returns>
    public (string Operation, string Target) Describe(int index) =>
        (_changes[index].Operation, FormattableString.Invariant(_changes[index].Target));

    /// <summary>Creates the exception for a rejected change.</summary>
    internal NetlinkException ErrorOf(NetlinkFailure failure)
    {
        (string operation, string target) = Describe(failure.Index);
        bool hasNoEsp = failure.Errno == ProtocolNotSupported && _changes[failure.Index].Type == Message.NewAssociation;
        return new NetlinkException(failure.Errno, operation, target, hasNoEsp ? NoEsp : failure.Detail);
    }

    internal bool IsRemoval(int index) => _changes[index].Type is Message.DeleteAssociation or Message.DeletePolicy;

    private static FormattableString TextOf(SecurityAssociation association) =>
        $"{association.Source} > {association.Destination} SPI {association.Spi:x8}";

    private static FormattableString TextOf(IpsecPolicy policy) => $"{policy.Direction} {policy.Source} > {policy.Destination}";

    private void Begin(Message type, string operation, FormattableString target)
    {
        _changes.Add((type, operation, target));
        Messages.Begin((ushort)type);
    }
}
