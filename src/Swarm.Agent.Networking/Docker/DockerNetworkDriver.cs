// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Swarm.Networking.Overlays;

namespace Swarm.Agent.Networking;

/// <summary>
/// Decides how the plugin responds to the requests of a Docker Engine. The engine calls it as a network driver and as an address driver.
/// Deterministic state machine without I/O. Not thread-safe.
/// </summary>
/// <remarks>
/// The protocol is in <c>libnetwork/docs/remote.md</c> and <c>ipam.md</c> of the engine. For each start of a container, the engine sends
/// RequestAddress (only in attachable networks), CreateEndpoint and Join, and for each end Leave, DeleteEndpoint and ReleaseAddress. It
/// ignores errors at the end, and does not send these requests if it was killed.
/// </remarks>
/// <param name="name">The name of the driver in the engine.</param>
/// <param name="state">The state from before the restart.</param>
internal sealed partial class DockerNetworkDriver(string name, DriverState state)
{
    /// <summary>The option of networks in the engine that contains the id of the network object.</summary>
    public const string NetworkOption = "swarm.ext.v1.network.id";

    /// <summary>
    /// The option of endpoints in the engine that contains the id of the task. Only the containers of tasks have it. The engine requests
    /// the addresses of all containers in the same way, so only this option shows that a container can use the address of a task.
    /// </summary>
    public const string TaskOption = "swarm.ext.v1.task.id";

    // The engine passes the options of the driver in this group.
    private const string GenericOptions = "com.docker.network.generic";

    private readonly Dictionary<(string NetworkId, IPAddress Address), AddressHolder> _holders = [];

    /// <summary>The current state. Save it after each change of <see cref="Changes"/>.</summary>
    public DriverState State => state;

    /// <summary>The number of changes of <see cref="State"/>.</summary>
    public int Changes { get; private set; }

    /// <summary>The DNS servers of containers without own ones. The engine reads them from the settings of the machine.</summary>
    public IReadOnlyList<IPAddress> EngineDnsServers { get; set; } = [];

    /// <summary>Handles a request.</summary>
    /// <param name="method">The name of the method, for example <c>NetworkDriver.Join</c>.</param>
    /// <param name="tasks">The tasks of this node that have addresses.</param>
    /// <returns>The next step. Null if the method does not exist.</returns>
    public DriverStep? Handle(string method, PluginRequest request, IReadOnlyList<NetworkTask> tasks) =>
        method switch
        {
            "Plugin.Activate" => Respond(new PluginResponse { Implements = ["NetworkDriver", "IpamDriver"] }),

            // The engine manages its part of the network alone. But containers in the network reach other machines.
            "NetworkDriver.GetCapabilities" => Respond(new PluginResponse { Scope = "local", ConnectivityScope = "global" }),
            "NetworkDriver.CreateNetwork" => CreateNetwork(request),
            "NetworkDriver.DeleteNetwork" => DeleteNetwork(request),
            "NetworkDriver.CreateEndpoint" => CreateEndpoint(request, tasks),
            "NetworkDriver.DeleteEndpoint" => DeleteEndpoint(request),
            "NetworkDriver.Join" => Join(request),
            "NetworkDriver.EndpointOperInfo" => Respond(
                new PluginResponse { Value = new SortedDictionary<string, string>(StringComparer.Ordinal) }
            ),

            // The engine connects containers to the outside with its own bridge, and publishes ports there. When a container leaves a network,
            // the engine moves the link back and then deletes the endpoint.
            "NetworkDriver.Leave"
            or "NetworkDriver.ProgramExternalConnectivity"
            or "NetworkDriver.RevokeExternalConnectivity"
            or "NetworkDriver.DiscoverNew"
            or "NetworkDriver.DiscoverDelete"
            or "NetworkDriver.AllocateNetwork"
            or "NetworkDriver.FreeNetwork" => Respond(PluginResponse.Empty),
            _ => HandleAddresses(method, request, tasks),
        };

    /// <summary>Adds an address that a container will use. Without it, the container cannot join the network.</summary>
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
            return Fail($"the driver {name} only accepts networks of the cluster. Create the network with 'swarmctl network create'.");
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
            return Fail("the network or the id of the endpoint is unknown");
        }

        // The engine can add an address of its own, if the network has only IPv6 addresses.
        IPAddress[] addresses = [.. requestedAddresses.Where(a => FindHolder(network, a, tasks) is not null)];
        if (addresses.Length == 0 || FindHolder(network, addresses[0], tasks) is not { } holder)
        {
            return Fail(
                "only tasks of the cluster can join this network. For other containers, create a network with the option --attachable."
            );
        }

        foreach (IPAddress address in addresses)
        {
            if (FindHolder(network, address, tasks) is { IsAttachment: false } owner && owner.TaskId != request.GetOption(TaskOption))
            {
                return Fail(
                    $"the address {address} belongs to task {owner.TaskId} of the cluster. Select another address, in a network that was "
                        + "created with the option --attachable."
                );
            }
        }

        string link = FormatLinkAddress(addresses);
        string requested = request.Interface?.MacAddress ?? "";
        if (requested.Length > 0 && !requested.Equals(link, StringComparison.OrdinalIgnoreCase))
        {
            return Fail("containers in networks of the cluster cannot select their MAC address. Remove the option --mac-address.");
        }

        // An engine that was killed does not delete its endpoints. Then the same task gets another endpoint with the same address.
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

        // The engine rejects a response that repeats fields of the request.
        var response = new PluginResponse { Interface = new EndpointInterface { MacAddress = requested.Length > 0 ? null : link } };
        return lost.Length > 0 ? new DriverStep.Replace(lost, response) : Respond(response);
    }

    private DriverStep Join(PluginRequest request)
    {
        if (!state.Endpoints.TryGetValue(request.EndpointId ?? "", out DriverEndpoint? endpoint))
        {
            return Fail("the node does not know this container any longer. Start the container again.");
        }

        // The executor sets the DNS servers of tasks. For other containers, only the engine knows them. A container cannot have two routes to
        // the same server, so only its first network gets the queries. The DNS server there knows the names of all its networks.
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

    // If the state was lost, the addresses show the network, because the networks of a cluster do not overlap.
    private string? FindNetwork(IPAddress[] addresses, IReadOnlyList<NetworkTask> tasks) =>
        _holders
            .Keys.Where(h => addresses.Contains(h.Address))
            .Select(static h => h.NetworkId)
            .Concat(
                tasks.SelectMany(static t => t.Networks).Where(n => addresses.Any(a => HasAddress(n, a))).Select(static n => n.NetworkId)
            )
            .FirstOrDefault();

    // Other nodes compute the same link address from the addresses.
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
/// <param name="TaskId">The id of the task.</param>
/// <param name="IsAttachment">Whether the task only holds the address of a user's container.</param>
/// <param name="IsFree">Whether the engine has not received the address yet.</param>
internal sealed record AddressHolder(string TaskId, bool IsAttachment, bool IsFree = false);

/// <summary>The work that a request of the engine needs. The plugin executes it and sends the response.</summary>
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

    /// <summary>Requests an address for a user's container from the managers, and then sends the address.</summary>
    /// <param name="NetworkId">The id of the network object.</param>
    /// <param name="Pool">The range that must contain the address.</param>
    /// <param name="Requested">The address that the user requested. Null for any address.</param>
    internal sealed record Attach(string NetworkId, IPNetwork Pool, IPAddress? Requested) : DriverStep;

    /// <summary>Returns the addresses of a user's container to the managers in the background, and sends an empty response.</summary>
    /// <param name="TaskId">The id of the task that holds the addresses.</param>
    internal sealed record Detach(string TaskId) : DriverStep;
}
