// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using Swarm.Api.Ext;

namespace Swarm.Agent.Networking;

/// <summary>The requests for addresses. The engine sends them only for networks that users can join with their own containers.</summary>
internal sealed partial class DockerNetworkDriver
{
    private const string AddressTypeOption = "RequestAddressType";
    private const string GatewayType = "com.docker.network.gateway";

    private DriverStep? HandleAddresses(string method, PluginRequest request, IReadOnlyList<NetworkTask> tasks) =>
        method switch
        {
            // The managers know all addresses, so the engine does not have to repeat its requests after a restart.
            "IpamDriver.GetCapabilities" => Respond(new PluginResponse { RequiresMacAddress = false, RequiresRequestReplay = false }),
            "IpamDriver.GetDefaultAddressSpaces" => Respond(
                new PluginResponse { LocalDefaultAddressSpace = name, GlobalDefaultAddressSpace = name }
            ),
            "IpamDriver.RequestPool" => RequestPool(request),
            "IpamDriver.ReleasePool" => Respond(PluginResponse.Empty),
            "IpamDriver.RequestAddress" => RequestAddress(request, tasks),
            "IpamDriver.ReleaseAddress" => ReleaseAddress(request, tasks),
            _ => null,
        };

    private DriverStep.Respond RequestPool(PluginRequest request)
    {
        if (request.GetOption(NetworkOption) is not { Length: > 0 } network)
        {
            return Fail($"the driver {name} only accepts networks of the cluster. Create the network with 'swarmctl network create'.");
        }

        return IPNetwork.TryParse(request.Pool, out IPNetwork pool)
            ? Respond(new PluginResponse { PoolId = $"{network}/{pool}", Pool = pool.ToString() })
            : Fail("containers of users can only join networks with IPv4 addresses, because this Docker Engine always needs an IPv4 range");
    }

    private DriverStep RequestAddress(PluginRequest request, IReadOnlyList<NetworkTask> tasks)
    {
        if (ParsePool(request.PoolId) is not (string network, IPNetwork pool))
        {
            return Fail($"the address range '{request.PoolId}' is unknown");
        }

        IPAddress? address = IPAddress.TryParse(request.Address, out IPAddress? requested) ? requested : null;
        if (request.GetOption(AddressTypeOption) == GatewayType)
        {
            // Containers do not use this address. The managers have reserved it, if the network has a gateway.
            return Respond(Format(address ?? pool.BaseAddress, pool));
        }

        // Tasks already have an address from the managers. This request does not show whether the container belongs to the task. So
        // CreateEndpoint rejects other containers.
        if (address is not null && FindHolder(network, address, tasks) is { IsAttachment: false })
        {
            return Respond(Format(address, pool));
        }

        return address is null && TakeFree(network, pool) is { } free
            ? Respond(Format(free, pool))
            : new DriverStep.Attach(network, pool, address);
    }

    // For a network with IPv4 and IPv6, the engine sends two requests for each container, directly one after the other. The managers assign
    // both addresses together.
    private IPAddress? TakeFree(string network, IPNetwork pool)
    {
        foreach (((string NetworkId, IPAddress Address) key, AddressHolder holder) in _holders)
        {
            if (holder.IsFree && key.NetworkId == network && pool.Contains(key.Address))
            {
                _holders[key] = holder with { IsFree = false };
                return key.Address;
            }
        }

        return null;
    }

    private DriverStep ReleaseAddress(PluginRequest request, IReadOnlyList<NetworkTask> tasks) =>
        ParsePool(request.PoolId) is (string network, _)
        && IPAddress.TryParse(request.Address, out IPAddress? address)
        && FindHolder(network, address, tasks) is { IsAttachment: true } holder
            ? new DriverStep.Detach(holder.TaskId)
            : Respond(PluginResponse.Empty);

    /// <summary>Creates the response to a request for an address.</summary>
    public static PluginResponse Format(IPAddress address, IPNetwork pool) =>
        new() { Address = string.Create(CultureInfo.InvariantCulture, $"{address}/{pool.PrefixLength}") };

    // The id contains everything that the driver needs, so the driver does not store pools.
    private static (string Network, IPNetwork Pool)? ParsePool(string? id)
    {
        int end = id?.IndexOf('/', StringComparison.Ordinal) ?? -1;
        return end > 0 && IPNetwork.TryParse(id!.AsSpan(end + 1), out IPNetwork pool) ? (id![..end], pool) : null;
    }
}
