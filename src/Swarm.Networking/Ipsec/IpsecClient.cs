// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking.Netlink;

namespace Swarm.Networking.Ipsec;

/// <summary>
/// Manages IPsec in one network namespace, for ESP in transport mode, like the tool <c>ip xfrm</c>. The client uses the network namespace
/// of the thread that creates it (see <see cref="NetworkNamespace.Run{T}"/>). Needs CAP_NET_ADMIN in this namespace. Thread-safe.
/// </summary>
internal sealed class IpsecClient : IDisposable
{
    private readonly Lock _gate = new();
    private readonly NetlinkSocket _socket = new(NetlinkProtocol.Xfrm);
    private readonly NetlinkBatch _request = new();
    private readonly IpsecBatch _single = new();

    /// <summary>Applies all changes in a batch, also if the kernel rejects some of them.</summary>
    /// <param name="batch">The changes. The batch can be used again.</param>
    /// <param name="failures">Receives the rejected changes, in order. <see cref="IpsecBatch.Describe"/> describes them.</param>
    /// <exception cref="NetlinkException">Communication with the kernel failed. It is unknown which changes were applied.</exception>
    public void Apply(IpsecBatch batch, ICollection<NetlinkFailure> failures)
    {
        lock (_gate)
        {
            _socket.Execute(batch.Messages, failures);
        }
    }

    /// <summary>Applies all changes in a batch, also if the kernel rejects some of them.</summary>
    /// <param name="batch">The changes. The batch can be used again.</param>
    /// <exception cref="NetlinkException">
    /// The first rejected change and the reason. For an association, errno 93 means that the kernel does not support ESP.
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
    /// <param name="fill">Adds the changes to a batch. Do not use the batch after this function returns.</param>
    /// <exception cref="NetlinkException">The first rejected change and the reason.</exception>
    public void Apply(Func<IpsecBatch, IpsecBatch> fill)
    {
        lock (_gate)
        {
            _single.Clear();
            Apply(fill(_single));
        }
    }

    /// <summary>Gets the associations for ESP in transport mode, including those of other programs.</summary>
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

    /// <summary>
    /// Gets the policies, including those of other programs. If a policy has several templates, only the first one is returned.
    /// </summary>
    /// <returns>The policies in the network namespace, without policies of single sockets.</returns>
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
            // Other requests of this type have a fixed header. A request for a list must not have it.
            _request.Clear();
            _request.Begin((ushort)type, NetlinkFlags.Dump).End();
            return _socket.ReadList(_request, operation, handler);
        }
    }
}
