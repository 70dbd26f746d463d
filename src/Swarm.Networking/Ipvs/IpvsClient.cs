// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Swarm.Networking.Netlink;
using Swarm.Unix.Internal;

namespace Swarm.Networking.Ipvs;

/// <summary>
/// Manages the kernel load balancer (IPVS), like <c>ipvsadm</c> but without spawning a process per change. The client is bound to the
/// creating thread's network namespace (see <see cref="NetworkNamespace.Run{T}"/>) and requires CAP_NET_ADMIN there. This type is
/// thread-safe.
/// </summary>
public sealed class IpvsClient : IDisposable
{
    private readonly Lock _gate = new();
    private readonly NetlinkSocket _socket;
    private readonly NetworkNamespace _namespace;
    private readonly NetlinkBatch _request = new();
    private readonly IpvsBatch _single;
    private readonly ushort _family;
    private IpvsOptionSocket? _options;

    /// <summary>Creates a client for the calling thread's network namespace, loading the IPVS kernel module if necessary.</summary>
    /// <exception cref="NetlinkException">The kernel does not support IPVS (errno 2), or communication with the kernel failed.</exception>
    public IpvsClient()
    {
        _socket = new NetlinkSocket(NetlinkProtocol.Generic);
        try
        {
            _family = GenericNetlink.Find(_socket, IpvsWire.Family)
                ?? throw new NetlinkException(Linux.ENOENT, "use IPVS", "", "this kernel does not support IPVS and has no ip_vs module");
            _namespace = NetworkNamespace.OpenCurrent();
            _single = new IpvsBatch(_family);
        }
        catch
        {
            _socket.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Checks whether IPVS is available in the calling thread's network namespace. The only possible side effect is loading the kernel
    /// module.
    /// </summary>
    /// <returns>A value indicating whether IPVS is available and, if not, why.</returns>
    public static IpvsSupport Probe()
    {
        try
        {
            using var client = new IpvsClient();
            client.GetInfo();
            return IpvsSupport.Available;
        }
        catch (NetlinkException e)
        {
            return e.Errno is Linux.EPERM or Linux.EACCES ? IpvsSupport.NotPermitted : IpvsSupport.NotInKernel;
        }
    }

    /// <summary>Creates an empty batch.</summary>
    public IpvsBatch CreateBatch() => new(_family);

    /// <summary>Applies a batch, continuing past any changes that the kernel rejects.</summary>
    /// <param name="batch">The batch to apply, which can be reused afterward.</param>
    /// <param name="failures">Receives the rejected changes, in order. Use <see cref="IpvsBatch.Describe"/> to format them.</param>
    /// <exception cref="NetlinkException">Communication with the kernel failed. The batch may have been partially applied.</exception>
    internal void Apply(IpvsBatch batch, ICollection<NetlinkFailure> failures)
    {
        ArgumentNullException.ThrowIfNull(batch);
        lock (_gate)
        {
            _socket.Execute(batch.Messages, failures);
        }
    }

    /// <summary>Applies a batch, continuing past any changes that the kernel rejects.</summary>
    /// <param name="batch">The batch to apply, which can be reused afterward.</param>
    /// <exception cref="NetlinkException">The kernel rejected one or more changes. Only the first failure is reported.</exception>
    public void Apply(IpvsBatch batch)
    {
        var failures = new List<NetlinkFailure>(0);
        Apply(batch, failures);
        if (failures.Count > 0)
        {
            throw failures[0].ToException(batch.Describe(failures[0].Index));
        }
    }

    /// <summary>Adds a service with no destinations.</summary>
    /// <exception cref="NetlinkException">
    /// The service already exists (errno 17), the scheduler is unknown (errno 2), or another error occurred.
    /// </exception>
    public void Add(IpvsService service) => ApplySingle(batch => batch.Add(service));

    /// <summary>Updates a service's settings without affecting its destinations or connections.</summary>
    /// <exception cref="NetlinkException">The service does not exist (errno 3), or another error occurred.</exception>
    public void Update(IpvsService service) => ApplySingle(batch => batch.Update(service));

    /// <summary>Removes a service and its destinations.</summary>
    /// <exception cref="NetlinkException">The service does not exist (errno 3), or another error occurred.</exception>
    public void Remove(IpvsServiceKey service) => ApplySingle(batch => batch.Remove(service));

    /// <summary>Adds a destination to a service.</summary>
    /// <exception cref="NetlinkException">
    /// The destination already exists (errno 17), the service does not exist (errno 3), or another error occurred.
    /// </exception>
    public void Add(IpvsServiceKey service, IpvsDestination destination) => ApplySingle(batch => batch.Add(service, destination));

    /// <summary>
    /// Updates a destination's settings. A weight of 0 drains it: existing connections continue, but it receives no new ones.
    /// </summary>
    /// <exception cref="NetlinkException">
    /// The destination (errno 2) or service (errno 3) does not exist, or another error occurred.
    /// </exception>
    public void Update(IpvsServiceKey service, IpvsDestination destination) => ApplySingle(batch => batch.Update(service, destination));

    /// <summary>Removes a destination, breaking its open connections. To drain it first, set its weight to 0 and wait.</summary>
    /// <param name="destination">The destination. Only its address and port are used.</param>
    /// <exception cref="NetlinkException">
    /// The destination (errno 2) or service (errno 3) does not exist, or another error occurred.
    /// </exception>
    public void Remove(IpvsServiceKey service, IpvsDestination destination) => ApplySingle(batch => batch.Remove(service, destination));

    /// <summary>Removes all services in the network namespace, including those created by other processes.</summary>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public void Flush() => Execute(IpvsWire.Command.Flush, "remove all IPVS services");

    /// <summary>Resets all service and destination counters.</summary>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public void ResetStatistics() => Execute(IpvsWire.Command.Zero, "reset the IPVS statistics");

    /// <summary>Gets all services in the network namespace, including those created by other processes.</summary>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public IReadOnlyList<IpvsServiceStatus> GetServices() =>
        List<IpvsServiceStatus>("list the IPVS services", IpvsWire.Command.GetService, null, static (in message, list) =>
        {
            if (IpvsWire.ReadService(message) is { } service)
            {
                list.Add(service);
            }
        });

    /// <summary>Gets the destinations of a service.</summary>
    /// <returns>The destinations, or an empty list if the service does not exist.</returns>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public IReadOnlyList<IpvsDestinationStatus> GetDestinations(IpvsServiceKey service) =>
        List<IpvsDestinationStatus>(
            "list the destinations of an IPVS service",
            IpvsWire.Command.GetDestination,
            service,
            service.Family == AddressFamily.InterNetworkV6 ? ReadDestinationV6 : ReadDestinationV4
        );

    /// <summary>Gets the destinations of multiple services. This is several times faster than querying them individually.</summary>
    /// <param name="services">The services to query. Any that do not exist are skipped.</param>
    /// <returns>The destinations, each with its service. For an IPv4 service, only IPv4 destinations are returned.</returns>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public IReadOnlyList<(IpvsServiceKey Service, IpvsDestination Destination)> GetDestinations(IEnumerable<IpvsServiceKey> services)
    {
        ArgumentNullException.ThrowIfNull(services);
        var all = new List<(IpvsServiceKey, IpvsDestination)>();
        lock (_gate)
        {
            _options ??= _namespace.Run(static () => new IpvsOptionSocket());
            foreach (IpvsServiceKey service in services)
            {
                if (service.Family == AddressFamily.InterNetworkV6)
                {
                    all.AddRange(GetDestinations(service).Select(d => (service, d.Destination)));
                }
                else
                {
                    _options.Read(service, all);
                }
            }
        }

        return all;
    }

    /// <summary>Gets the IPVS version and connection table size.</summary>
    /// <returns>The version and size.</returns>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    internal IpvsInfo GetInfo()
    {
        uint[] values = Get(IpvsWire.Command.GetInfo, "read the IPVS version", (ushort)IpvsWire.Info.ConnectionTableSize);
        uint version = values[(int)IpvsWire.Info.Version];
        return new IpvsInfo(
            new Version((int)(version >> 16), (int)(version >> 8 & 0xff), (int)(version & 0xff)),
            (int)values[(int)IpvsWire.Info.ConnectionTableSize]
        );
    }

    /// <summary>Gets the connection idle timeouts.</summary>
    /// <returns>The current timeouts.</returns>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public IpvsTimeouts GetTimeouts()
    {
        uint[] values = Get(IpvsWire.Command.GetConfig, "read the IPVS timeouts", (ushort)IpvsWire.Top.TimeoutUdp);
        return new IpvsTimeouts(
            TimeSpan.FromSeconds(values[(int)IpvsWire.Top.TimeoutTcp]),
            TimeSpan.FromSeconds(values[(int)IpvsWire.Top.TimeoutTcpFin]),
            TimeSpan.FromSeconds(values[(int)IpvsWire.Top.TimeoutUdp])
        );
    }

    /// <summary>Sets the connection idle timeouts. Existing connections pick them up with their next packet.</summary>
    /// <param name="timeouts">The new timeouts. A zero value leaves that timeout unchanged.</param>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public void SetTimeouts(IpvsTimeouts timeouts)
    {
        lock (_gate)
        {
            Begin(IpvsWire.Command.SetConfig)
                .Put((ushort)IpvsWire.Top.TimeoutTcp, (uint)timeouts.Tcp.TotalSeconds)
                .Put((ushort)IpvsWire.Top.TimeoutTcpFin, (uint)timeouts.TcpFin.TotalSeconds)
                .Put((ushort)IpvsWire.Top.TimeoutUdp, (uint)timeouts.Udp.TotalSeconds)
                .End();
            _socket.Execute(_request, "set the IPVS timeouts");
        }
    }

    /// <summary>
    /// Gets the connections tracked by IPVS. The kernel reports them as text, so this can be slow with many thousands of connections.
    /// </summary>
    /// <returns>The connections in the network namespace.</returns>
    /// <exception cref="NetlinkException">This process cannot enter the network namespace.</exception>
    public IReadOnlyList<IpvsConnection> GetConnections() =>
        _namespace.Run(static () =>
            File.ReadLines("/proc/thread-self/net/ip_vs_conn").Select(IpvsConnection.Parse).OfType<IpvsConnection>().ToList()
        );

    /// <inheritdoc/>
    public void Dispose()
    {
        _options?.Dispose();
        _socket.Dispose();
        _namespace.Dispose();
    }

    private static void ReadDestinationV4(in NetlinkMessage message, List<IpvsDestinationStatus> list) =>
        ReadDestination(message, AddressFamily.InterNetwork, list);

    private static void ReadDestinationV6(in NetlinkMessage message, List<IpvsDestinationStatus> list) =>
        ReadDestination(message, AddressFamily.InterNetworkV6, list);

    private static void ReadDestination(in NetlinkMessage message, AddressFamily family, List<IpvsDestinationStatus> list)
    {
        if (IpvsWire.ReadDestination(message, family) is { } destination)
        {
            list.Add(destination);
        }
    }

    private void ApplySingle(Func<IpvsBatch, IpvsBatch> fill)
    {
        lock (_gate)
        {
            _single.Clear();
            Apply(fill(_single));
        }
    }

    private void Execute(IpvsWire.Command command, string operation)
    {
        lock (_gate)
        {
            Begin(command).End();
            _socket.Execute(_request, operation);
        }
    }

    private List<T> List<T>(string operation, IpvsWire.Command command, IpvsServiceKey? service, NetlinkHandler<List<T>> handler)
    {
        lock (_gate)
        {
            Begin(command, NetlinkFlags.Dump);
            if (service is { } key)
            {
                IpvsWire.Put(_request, key);
            }

            _request.End();
            return _socket.ReadList(_request, operation, handler);
        }
    }

    // Reads a response made up of 32-bit attributes into an array indexed by attribute type.
    private uint[] Get(IpvsWire.Command command, string operation, ushort last)
    {
        uint[] values = new uint[last + 1];
        lock (_gate)
        {
            Begin(command).End();
            _socket.Read(_request, operation, values, static (in message, values) =>
            {
                message.Read<GenericNetlink.Command>(out NetlinkAttributes attributes);
                foreach (NetlinkAttribute attribute in attributes)
                {
                    if (attribute.Type < values.Length)
                    {
                        values[attribute.Type] = attribute.Read<uint>();
                    }
                }
            });
        }

        return values;
    }

    private NetlinkBatch Begin(IpvsWire.Command command, NetlinkFlags flags = NetlinkFlags.None)
    {
        _request.Clear();
        return _request.Begin(_family, flags).Header(new GenericNetlink.Command((byte)command, IpvsWire.Version));
    }
}
