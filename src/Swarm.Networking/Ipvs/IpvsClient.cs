// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Swarm.Networking.Netlink;
using Swarm.Unix.Internal;

namespace Swarm.Networking.Ipvs;

/// <summary>
/// Manages the kernel's load balancer (IPVS) in one network namespace. This is what the tool <c>ipvsadm</c> does, but without a new process
/// for each change. The client uses the network namespace of the thread that creates it (see <see cref="NetworkNamespace.Run{T}"/>). Needs
/// CAP_NET_ADMIN in this namespace. Thread-safe.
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

    /// <summary>
    /// Creates a client for the network namespace of the calling thread. If IPVS is a kernel module, the kernel loads it.
    /// </summary>
    /// <exception cref="NetlinkException">
    /// Errno 2: this kernel does not support IPVS. Other numbers: communication with the kernel failed.
    /// </exception>
    public IpvsClient()
    {
        _socket = new NetlinkSocket(NetlinkProtocol.Generic);
        try
        {
            _family = GenericNetlink.Find(_socket, IpvsWire.Family)
                ?? throw new NetlinkException(Linux.ENOENT, "use IPVS", "", "this kernel does not support IPVS, and has no module ip_vs");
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
    /// Checks whether IPVS can be used in the network namespace of the calling thread. Changes nothing, but can load the kernel module.
    /// </summary>
    /// <returns>Whether IPVS can be used, or the reason why not.</returns>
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

    /// <summary>Creates an empty batch for many changes.</summary>
    public IpvsBatch CreateBatch() => new(_family);

    /// <summary>Applies all changes in a batch, also if the kernel rejects some of them.</summary>
    /// <param name="batch">The changes. The batch can be used again.</param>
    /// <param name="failures">Receives the rejected changes, in order. <see cref="IpvsBatch.Describe"/> describes them.</param>
    /// <exception cref="NetlinkException">Communication with the kernel failed. It is unknown which changes were applied.</exception>
    internal void Apply(IpvsBatch batch, ICollection<NetlinkFailure> failures)
    {
        ArgumentNullException.ThrowIfNull(batch);
        lock (_gate)
        {
            _socket.Execute(batch.Messages, failures);
        }
    }

    /// <summary>Applies all changes in a batch, also if the kernel rejects some of them.</summary>
    /// <param name="batch">The changes. The batch can be used again.</param>
    /// <exception cref="NetlinkException">The first rejected change and the reason.</exception>
    public void Apply(IpvsBatch batch)
    {
        var failures = new List<NetlinkFailure>(0);
        Apply(batch, failures);
        if (failures.Count > 0)
        {
            throw failures[0].ToException(batch.Describe(failures[0].Index));
        }
    }

    /// <summary>Adds a service. It has no destinations at first.</summary>
    /// <exception cref="NetlinkException">
    /// The service exists (errno 17), the scheduler does not exist (errno 2), or another error.
    /// </exception>
    public void Add(IpvsService service) => ApplySingle(batch => batch.Add(service));

    /// <summary>Replaces the settings of a service. Its destinations and connections do not change.</summary>
    /// <exception cref="NetlinkException">The service does not exist (errno 3), or another error.</exception>
    public void Update(IpvsService service) => ApplySingle(batch => batch.Update(service));

    /// <summary>Removes a service and its destinations.</summary>
    /// <exception cref="NetlinkException">The service does not exist (errno 3), or another error.</exception>
    public void Remove(IpvsServiceKey service) => ApplySingle(batch => batch.Remove(service));

    /// <summary>Adds a destination to a service.</summary>
    /// <exception cref="NetlinkException">
    /// The destination exists (errno 17), the service does not exist (errno 3), or another error.
    /// </exception>
    public void Add(IpvsServiceKey service, IpvsDestination destination) => ApplySingle(batch => batch.Add(service, destination));

    /// <summary>
    /// Replaces the settings of a destination. With weight 0, it gets no new connections, and its open connections continue.
    /// </summary>
    /// <exception cref="NetlinkException">The destination (errno 2) or the service (errno 3) does not exist, or another error.</exception>
    public void Update(IpvsServiceKey service, IpvsDestination destination) => ApplySingle(batch => batch.Update(service, destination));

    /// <summary>
    /// Removes a destination. This breaks its open connections. To avoid this, set the weight to 0 and wait some time before you remove the
    /// destination.
    /// </summary>
    /// <param name="destination">The destination. Only its address and port are used.</param>
    /// <exception cref="NetlinkException">The destination (errno 2) or the service (errno 3) does not exist, or another error.</exception>
    public void Remove(IpvsServiceKey service, IpvsDestination destination) => ApplySingle(batch => batch.Remove(service, destination));

    /// <summary>Removes all services in the network namespace, including those of other programs.</summary>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public void Flush() => Execute(IpvsWire.Command.Flush, "remove all IPVS services");

    /// <summary>Sets the counters of all services and destinations to 0.</summary>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public void ResetStatistics() => Execute(IpvsWire.Command.Zero, "reset the statistics of IPVS");

    /// <summary>Gets all services in the network namespace, including those of other programs.</summary>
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
    /// <returns>The destinations. Empty if the service does not exist.</returns>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public IReadOnlyList<IpvsDestinationStatus> GetDestinations(IpvsServiceKey service) =>
        List<IpvsDestinationStatus>(
            "list the destinations of an IPVS service",
            IpvsWire.Command.GetDestination,
            service,
            service.Family == AddressFamily.InterNetworkV6 ? ReadDestinationV6 : ReadDestinationV4
        );

    /// <summary>Gets the destinations of many services. This is several times faster than a request for each service.</summary>
    /// <param name="services">The services. Services that do not exist are ignored.</param>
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

    /// <summary>Gets the version of IPVS and the size of its connection table.</summary>
    /// <returns>The version and size.</returns>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public IpvsInfo GetInfo()
    {
        uint[] values = Get(IpvsWire.Command.GetInfo, "read the version of IPVS", (ushort)IpvsWire.Info.ConnectionTableSize);
        uint version = values[(int)IpvsWire.Info.Version];
        return new IpvsInfo(
            new Version((int)(version >> 16), (int)(version >> 8 & 0xff), (int)(version & 0xff)),
            (int)values[(int)IpvsWire.Info.ConnectionTableSize]
        );
    }

    /// <summary>Gets the times after which connections without packets are deleted.</summary>
    /// <returns>The times.</returns>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public IpvsTimeouts GetTimeouts()
    {
        uint[] values = Get(IpvsWire.Command.GetConfig, "read the timeouts of IPVS", (ushort)IpvsWire.Top.TimeoutUdp);
        return new IpvsTimeouts(
            TimeSpan.FromSeconds(values[(int)IpvsWire.Top.TimeoutTcp]),
            TimeSpan.FromSeconds(values[(int)IpvsWire.Top.TimeoutTcpFin]),
            TimeSpan.FromSeconds(values[(int)IpvsWire.Top.TimeoutUdp])
        );
    }

    /// <summary>
    /// Sets the times after which connections without packets are deleted. A connection uses the new time from its next packet.
    /// </summary>
    /// <param name="timeouts">The times. Times that are 0 do not change.</param>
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
            _socket.Execute(_request, "set the timeouts of IPVS");
        }
    }

    /// <summary>
    /// Gets the connections that IPVS tracks. The kernel returns them as text, so reading many thousands of connections takes some time.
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

    // Reads a response in which all attributes are 32-bit numbers. The index in the result is the type of the attribute.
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
