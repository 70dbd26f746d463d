// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Ipvs;

/// <summary>The settings of a virtual service.</summary>
/// <param name="Key">The key that identifies the service.</param>
public sealed record IpvsService(IpvsServiceKey Key)
{
    /// <summary>
    /// Gets the scheduling algorithm: <c>rr</c> (round robin, the default), <c>wrr</c>, <c>lc</c>, <c>wlc</c>, <c>lblc</c>, <c>lblcr</c>,
    /// <c>dh</c>, <c>sh</c>, <c>sed</c>, <c>nq</c>, <c>fo</c>, <c>ovf</c>, <c>mh</c> or <c>twos</c>. Each requires its kernel module.
    /// </summary>
    public string Scheduler { get; init; } = "rr";

    /// <summary>Gets the service flags. None are set by default.</summary>
    public IpvsServiceOptions Options { get; init; }

    /// <summary>
    /// Gets how long a client stays pinned to a destination after its last connection, in whole seconds. The default is 0, which disables
    /// persistence.
    /// </summary>
    public TimeSpan Persistence { get; init; }

    /// <summary>
    /// Gets the prefix length used to group clients for persistence. Clients in the same prefix share a destination. The default is null,
    /// which uses the full address.
    /// </summary>
    public int? PersistencePrefix { get; init; }

    /// <summary>
    /// Gets the persistence engine, such as <c>sip</c>, that identifies clients by something other than their address. The default is
    /// empty.
    /// </summary>
    public string PersistenceEngine { get; init; } = "";
}
