// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking.Netlink;

namespace Swarm.Networking.Ipsec;

/// <summary>
/// Manages transport-mode ESP, like <c>ip xfrm</c>. The client is bound to the creating thread's network namespace (see
/// <see cref="NetworkNamespace.Run{T}"/>) and requires CAP_NET_ADMIN there. This type is thread-safe.
/// </summary>
internal sealed class IpsecClient : IDisposable
{
    private readonly Lock _gate = new();
    private readonly NetlinkSocket _socket = new(NetlinkProtocol.Xfrm);
    private readonly NetlinkBatch _request = new();
    private readonly IpsecBatch _single = new();

    /// <summary>Applies a batch, continuing past any changes that the kernel rejects.</summary>
    /// <param name="batch">The batch to apply, which can be reused afterward.</param>
    /// <param name="failures">Receives the rejected changes, in order. Use <see cref="IpsecBatch.Describe"/> to format them.</param>
    /// <exception cref="NetlinkException">Communication with the kernel failed. The batch may have been partially applied.</exception>
    public void Apply(IpsecBatch batch, ICollection<NetlinkFailure> failures)
    {
        lock (_gate)
        {
            _socket.Execute(batch.Messages, failures);
        }
    }

    /// <summary>Applies a batch, continuing past any changes that the kernel rejects.</summary>
    /// <param name="batch">The batch to apply, which can be reused afterward.</param>
    /// <exception cref="NetlinkException">
    /// The kernel rejected one or more changes. Only the first failure is reported. For an association, errno 93 means the kernel lacks ESP
    /// support.
    /// </exception>
    public void Apply(IpsecBatch batch)
    {
        var failures = new List<NetlinkFailure>(0);
        Apply(batch, failures);
        if (failures.Count > 0)
        {
            throw batch.ErrorOf(failures[0]);
        }
    }

    /// <summary>Applies a few changes, for example <c>client.Apply(b => b.Add(association).Set(policy))</c>.</summary>
    /// <param name="fill">A callback that adds changes to a batch. It must not retain the batch.</param>
    /// <exception cref="NetlinkException">The kernel rejected one or more changes. Only the first failure is reported.</exception>
    public void Apply(Func<IpsecBatch, IpsecBatch> fill)
    {
        lock (_gate)
        {
            _single.Clear();
            Apply(fill(_single));
        }
    }

    /// <summary>Gets all transport-mode ESP associations, including those created by other processes.</summary>
    /// <returns>The associations in the network namespace.</returns>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public IReadOnlyList<SecurityAssociationStatus> GetAssociations() =>
        List<SecurityAssociationStatus>("list the security associations", IpsecWire.Message.GetAssociation, static (in message, list) =>
        {
            if (IpsecWire.ReadAssociation(message) is { } association)
            {
                list.Add(association);
            }
        });

    /// <summary>Gets all policies, including those created by other processes. Only the first template of each is returned.</summary>
    /// <returns>The policies in the network namespace, excluding per-socket policies.</returns>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public IReadOnlyList<IpsecPolicy> GetPolicies() =>
        List<IpsecPolicy>("list the IPsec policies", IpsecWire.Message.GetPolicy, static (in message, list) =>
        {
            if (IpsecWire.ReadPolicy(message) is { } policy)
            {
                list.Add(policy);
            }
        });

    public void Dispose() => _socket.Dispose();

    private List<T> List<T>(string operation, IpsecWire.Message type, NetlinkHandler<List<T>> handler)
    {
        lock (_gate)
        {
            // Dump requests must omit the fixed header that this message type normally carries.
            _request.Clear();
            _request.Begin((ushort)type, NetlinkFlags.Dump).End();
            return _socket.ReadList(_request, operation, handler);
        }
    }
}
