// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using Swarm.Api.Ext;

namespace Swarm.Agent.Networking;

/// <summary>Handles IPAM requests, which the engine sends only for attachable networks.</summary>
internal sealed partial class DockerNetworkDriver
{
    private const string AddressTypeOption = "RequestAddressType";
    private const string GatewayType = "com.docker.network.gateway";

    private DriverStep? HandleAddresses(string method, PluginRequest request, IReadOnlyList<NetworkTask> tasks) =>
        method switch
        {
            // The managers track all addresses, so the engine need not replay requests after a restart.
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
            return Fail($"the driver {name} only supports cluster networks. Create the network with 'swarmctl network create'.");
        }

        return IPNetwork.TryParse(request.Pool, out IPNetwork pool)
            ? Respond(new PluginResponse { PoolId = $"{network}/{pool}", Pool = pool.ToString() })
            : Fail("standalone containers can only join networks with IPv4 addresses because this Docker Engine requires an IPv4 range");
    }

    private DriverStep RequestAddress(PluginRequest request, IReadOnlyList<NetworkTask> tasks)
    {
        if (ParsePool(request.PoolId) is not (string network, IPNetwork pool))
        {
            return Fail($"unknown address range '{request.PoolId}'");
        }

        IPAddress? address = IPAddress.TryParse(request.Address, out IPAddress? requested) ? requested : null;
        if (request.GetOption(AddressTypeOption) == GatewayType)
        {
            // Containers do not use this address. If the network has a gateway, the managers have already reserved it.
            return Respond(Format(address ?? pool.BaseAddress, pool));
        }

        // The managers already assigned this address to a task. The request doesn't identify the container, so CreateEndpoint verifies
        // ownership instead.
        if (address is not null && FindHolder(network, address, tasks) is { IsAttachment: false })
        {
            return Respond(Format(address, pool));
        }

        return address is null && TakeFree(network, pool) is { } free
            ? Respond(Format(free, pool))
            : new DriverStep.Attach(network, pool, address);
    }

    // On a dual-stack network, the engine sends two back-to-back requests per container, but the managers assign both addresses together.
    // This hands out the second one.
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

    /// <summary>Creates the response to an address request.</summary>
    public static PluginResponse Format(IPAddress address, IPNetwork pool) =>
        new() { Address = string.Create(CultureInfo.InvariantCulture, $"{address}/{pool.PrefixLength}") };

    // The pool ID encodes the network and subnet, so pools need not be stored.
    private static (string Network, IPNetwork Pool)? ParsePool(string? id)
    {
        int end = id?.IndexOf('/', StringComparison.Ordinal) ?? -1;
        return end > 0 && IPNetwork.TryParse(id!.AsSpan(end + 1), out IPNetwork pool) ? (id![..end], pool) : null;
    }
}
