// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Swarm.Networking.Overlays;

namespace Swarm.Agent.Networking;

/// <summary>
/// Implements Docker's network driver and IPAM driver protocols as a deterministic state machine with no I/O. Not thread-safe.
/// </summary>
/// <remarks>
/// See <c>libnetwork/docs/remote.md</c> and <c>ipam.md</c> in the Docker Engine source. When a container starts, the engine sends
/// RequestAddress (attachable networks only), CreateEndpoint and Join. When it stops, the engine sends Leave, DeleteEndpoint and
/// ReleaseAddress, and ignores any errors. If the engine is killed, these teardown requests are skipped.
/// </remarks>
/// <param name="name">The driver name registered with the engine.</param>
/// <param name="state">The state saved by the previous run.</param>
internal sealed partial class DockerNetworkDriver(string name, DriverState state)
{
    /// <summary>The Docker network option that holds the cluster network ID.</summary>
    public const string NetworkOption = "swarm.ext.v1.network.id";

    /// <summary>
    /// The Docker endpoint option that holds the task ID, set only for task containers. Address requests look the same for all containers,
    /// so this is the only evidence that a container may use a task's address.
    /// </summary>
    public const string TaskOption = "swarm.ext.v1.task.id";

    // The engine nests driver options under this key.
    private const string GenericOptions = "com.docker.network.generic";

    private readonly Dictionary<(string NetworkId, IPAddress Address), AddressHolder> _holders = [];

    /// <summary>The current state. Save it whenever <see cref="Changes"/> increases.</summary>
    public DriverState State => state;

    /// <summary>The number of times <see cref="State"/> has changed.</summary>
    public int Changes { get; private set; }

    /// <summary>The default DNS servers for containers, which the engine takes from the host's configuration.</summary>
    public IReadOnlyList<IPAddress> EngineDnsServers { get; set; } = [];

    /// <summary>Handles a request.</summary>
    /// <param name="method">The name of the method, for example <c>NetworkDriver.Join</c>.</param>
    /// <param name="tasks">The local tasks that have addresses.</param>
    /// <returns>The step to execute, or null if the method is unknown.</returns>
    public DriverStep? Handle(string method, PluginRequest request, IReadOnlyList<NetworkTask> tasks) =>
        method switch
        {
            "Plugin.Activate" => Respond(new PluginResponse { Implements = ["NetworkDriver", "IpamDriver"] }),

            // Each engine manages its network independently, but containers on it can reach other machines.
            "NetworkDriver.GetCapabilities" => Respond(new PluginResponse { Scope = "local", ConnectivityScope = "global" }),
            "NetworkDriver.CreateNetwork" => CreateNetwork(request),
            "NetworkDriver.DeleteNetwork" => DeleteNetwork(request),
            "NetworkDriver.CreateEndpoint" => CreateEndpoint(request, tasks),
            "NetworkDriver.DeleteEndpoint" => DeleteEndpoint(request),
            "NetworkDriver.Join" => Join(request),
            "NetworkDriver.EndpointOperInfo" => Respond(
                new PluginResponse { Value = new SortedDictionary<string, string>(StringComparer.Ordinal) }
            ),

            // Nothing to do: the engine's bridge provides external connectivity and published ports. When a container leaves, the engine
            // moves the link back to the host and deletes the endpoint.
            "NetworkDriver.Leave"
            or "NetworkDriver.ProgramExternalConnectivity"
            or "NetworkDriver.RevokeExternalConnectivity"
            or "NetworkDriver.DiscoverNew"
            or "NetworkDriver.DiscoverDelete"
            or "NetworkDriver.AllocateNetwork"
            or "NetworkDriver.FreeNetwork" => Respond(PluginResponse.Empty),
            _ => HandleAddresses(method, request, tasks),
        };

    /// <summary>Reserves an address so that a container can join the network with it.</summary>
    public void Hold(string networkId, IPAddress address, AddressHolder holder) => _holders[(networkId, address)] = holder;

    /// <summary>Removes the addresses and endpoints of a task.</summary>
    /// <returns>The ids of the removed endpoints.</returns>
    public IReadOnlyList<string> Release(string taskId)
    {
        (string NetworkId, IPAddress Address)[] addressesOfTask = _holders
            .Where(h => h.Value.TaskId == taskId)
            .Select(static h => h.Key)
            .ToArray();
        foreach ((string NetworkId, IPAddress Address) address in addressesOfTask)
        {
            _holders.Remove(address);
        }

        string[] endpoints = [.. state.Endpoints.Where(e => e.Value.TaskId == taskId).Select(static e => e.Key)];
        Array.ForEach(endpoints, id => RemoveEndpoint(id));
        return endpoints;
    }

    /// <summary>Removes an endpoint.</summary>
    /// <returns>False if there was no such endpoint.</returns>
    public bool RemoveEndpoint(string id)
    {
        bool existed = state.Endpoints.Remove(id);
        Changes += existed ? 1 : 0;
        return existed;
    }

    private static DriverStep.Respond Respond(PluginResponse response) => new(response);

    private static DriverStep.Respond Fail(string reason) => new(PluginResponse.Fail(reason));

    private DriverStep.Respond CreateNetwork(PluginRequest request)
    {
        if (request is not { NetworkId.Length: > 0 } || request.GetOption(GenericOptions, NetworkOption) is not { Length: > 0 } id)
        {
            return Fail($"the driver {name} only supports cluster networks. Create the network with 'swarmctl network create'.");
        }

        state.Networks[request.NetworkId] = id;
        Changes++;
        return Respond(PluginResponse.Empty);
    }

    private DriverStep.Respond DeleteNetwork(PluginRequest request)
    {
        Changes += state.Networks.Remove(request.NetworkId ?? "") ? 1 : 0;
        return Respond(PluginResponse.Empty);
    }

    private DriverStep CreateEndpoint(PluginRequest request, IReadOnlyList<NetworkTask> tasks)
    {
        IPAddress[] requestedAddresses =
        [
            .. ((string[])[request.Interface?.Address ?? "", request.Interface?.AddressIPv6 ?? ""])
                .Select(NetworkObjects.ParseAddress)
                .OfType<IPAddress>(),
        ];
        string? network = state.Networks.GetValueOrDefault(request.NetworkId ?? "") ?? FindNetwork(requestedAddresses, tasks);
        if (!DriverEndpoint.IsId(request.EndpointId) || network is null)
        {
            return Fail("unknown network or endpoint ID");
        }

        // On an IPv6-only network, the engine may add an address that the managers did not assign.
        IPAddress[] addresses = [.. requestedAddresses.Where(a => FindHolder(network, a, tasks) is not null)];
        if (addresses.Length == 0 || FindHolder(network, addresses[0], tasks) is not { } holder)
        {
            return Fail("only cluster tasks can join this network. For standalone containers, create a network with --attachable.");
        }

        foreach (IPAddress address in addresses)
        {
            if (FindHolder(network, address, tasks) is { IsAttachment: false } owner && owner.TaskId != request.GetOption(TaskOption))
            {
                return Fail(
                    $"address {address} is in use by task {owner.TaskId}. Choose another address, on a network created with --attachable."
                );
            }
        }

        string link = FormatLinkAddress(addresses);
        string requested = request.Interface?.MacAddress ?? "";
        if (requested.Length > 0 && !requested.Equals(link, StringComparison.OrdinalIgnoreCase))
        {
            return Fail("containers on cluster networks cannot set their MAC address. Remove the --mac-address option.");
        }

        // A killed engine leaves stale endpoints behind, so replace any that have the same address.
        var endpoint = new DriverEndpoint(network, [.. addresses.Select(static a => a.ToString())], holder.TaskId, holder.IsAttachment)
        {
            IsInternal = tasks.Any(t => t.Id == holder.TaskId && t.IsInternal),
        };
        string[] lost =
        [
            .. from known in state.Endpoints
            where
                known.Key != request.EndpointId
                && known.Value.NetworkId == network
                && known.Value.Addresses.Intersect(endpoint.Addresses, StringComparer.Ordinal).Any()
            select known.Key,
        ];
        Array.ForEach(lost, id => RemoveEndpoint(id));
        state.Endpoints[request.EndpointId!] = endpoint;
        Changes++;

        // The engine rejects a response that sets a field already set in the request.
        var response = new PluginResponse { Interface = new EndpointInterface { MacAddress = requested.Length > 0 ? null : link } };
        return lost.Length > 0 ? new DriverStep.Replace(lost, response) : Respond(response);
    }

    private DriverStep Join(PluginRequest request)
    {
        if (!state.Endpoints.TryGetValue(request.EndpointId ?? "", out DriverEndpoint? endpoint))
        {
            return Fail("the node no longer has a record of this container. Start the container again.");
        }

        // The executor configures DNS for tasks, while other containers use the engine's servers. A container cannot have two routes to one
        // server, so queries go to its first network, whose DNS server resolves names for all of the container's networks.
        bool isFirst = !state.Endpoints.Any(e => e.Key != request.EndpointId && e.Value.Sandbox == request.SandboxKey);
        endpoint = endpoint with
        {
            Sandbox = request.SandboxKey ?? "",
            DnsServers = endpoint.IsAttachment && isFirst ? [.. EngineDnsServers.Select(static s => s.ToString())] : [],
        };
        state.Endpoints[request.EndpointId!] = endpoint;
        Changes++;
        ContainerEndpoint container = endpoint.ToContainer(request.EndpointId!);
        return new DriverStep.Connect(container, new PluginResponse { InterfaceName = new InterfaceName(container.Link, "eth") });
    }

    private DriverStep.Disconnect DeleteEndpoint(PluginRequest request)
    {
        RemoveEndpoint(request.EndpointId ?? "");
        return new DriverStep.Disconnect(request.EndpointId ?? "");
    }

    // If the state was lost, infer the network from the addresses. Cluster networks never overlap.
    private string? FindNetwork(IPAddress[] addresses, IReadOnlyList<NetworkTask> tasks) =>
        _holders
            .Keys.Where(h => addresses.Contains(h.Address))
            .Select(static h => h.NetworkId)
            .Concat(
                tasks.SelectMany(static t => t.Networks).Where(n => addresses.Any(a => HasAddress(n, a))).Select(static n => n.NetworkId)
            )
            .FirstOrDefault();

    // Other nodes derive the same MAC address from the IP addresses.
    private static string FormatLinkAddress(IReadOnlyList<IPAddress> addresses) =>
        string.Join(
            ':',
            new OverlayEndpoint("", "", addresses)
                .LinkAddress.GetAddressBytes()
                .Select(static b => b.ToString("x2", CultureInfo.InvariantCulture))
        );

    private AddressHolder? FindHolder(string networkId, IPAddress address, IReadOnlyList<NetworkTask> tasks)
    {
        if (_holders.TryGetValue((networkId, address), out AddressHolder? holder))
        {
            return holder;
        }

        if (tasks.FirstOrDefault(t => t.Networks.Any(n => n.NetworkId == networkId && HasAddress(n, address))) is { } task)
        {
            return new AddressHolder(task.Id, IsAttachment: task is { ServiceId: "", IsStandalone: false });
        }

        return null;
    }

    private static bool HasAddress(NetworkAddresses network, IPAddress address) =>
        network.Addresses.Any(a => address.Equals(NetworkObjects.ParseAddress(a)));
}

/// <summary>The task that holds an address.</summary>
/// <param name="TaskId">The task ID.</param>
/// <param name="IsAttachment">Whether the task exists only to reserve an address for a user-started container.</param>
/// <param name="IsFree">Whether the address has yet to be handed to the engine.</param>
internal sealed record AddressHolder(string TaskId, bool IsAttachment, bool IsFree = false);

/// <summary>The action that the plugin must take to answer an engine request.</summary>
internal abstract record DriverStep
{
    /// <summary>Sends the response immediately.</summary>
    internal sealed record Respond(PluginResponse Response) : DriverStep;

    /// <summary>Creates the link of an endpoint, and then sends the response.</summary>
    internal sealed record Connect(ContainerEndpoint Endpoint, PluginResponse Response) : DriverStep;

    /// <summary>Removes the links of containers that no longer exist, and then sends the response.</summary>
    internal sealed record Replace(IReadOnlyList<string> EndpointIds, PluginResponse Response) : DriverStep;

    /// <summary>Removes the link of an endpoint, and then sends an empty response.</summary>
    internal sealed record Disconnect(string EndpointId) : DriverStep;

    /// <summary>Obtains an address for a user-started container from the managers and responds with it.</summary>
    /// <param name="NetworkId">The cluster network ID.</param>
    /// <param name="Pool">The subnet that must contain the address.</param>
    /// <param name="Requested">The address the user requested, or null for any address.</param>
    internal sealed record Attach(string NetworkId, IPNetwork Pool, IPAddress? Requested) : DriverStep;

    /// <summary>Releases a user-started container's addresses in the background and sends an empty response.</summary>
    /// <param name="TaskId">The id of the task that holds the addresses.</param>
    internal sealed record Detach(string TaskId) : DriverStep;
}
