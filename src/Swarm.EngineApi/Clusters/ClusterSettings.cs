// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Core.Internal;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Networks;
using Swarm.Hosting;

namespace Swarm.EngineApi.Clusters;

/// <summary>
/// Converts init and join requests into node options. All values are validated up front, so an invalid request changes nothing. Omitted
/// values fall back to the node's configuration.
/// </summary>
internal static class ClusterSettings
{
    // The docker CLI sends this address when the user doesn't specify one.
    private const string DefaultAddress = "0.0.0.0:2377";

    /// <summary>Converts a request to create a cluster.</summary>
    /// <param name="ownAddress">
    /// The listen address to use if the user didn't specify one, or an empty string for the client's default.
    /// </param>
    /// <exception cref="EngineApiException">A value is not valid.</exception>
    public static Action<ClusterEntryOptions> Read(DockerInitRequest request, string ownAddress)
    {
        Action<ClusterEntryOptions> configure = Read(request, ownAddress, static (text, port) =>
            AddressResolver.FindAdvertise(text, port).ToString()
        );
        CheckNetworks(request);
        return options =>
        {
            configure(options);
            options.NewCluster.AutoLock = request.AutoLockManagers;
            options.NewCluster.AddressPools = request.DefaultAddrPool is { Count: > 0 } pools ? pools : options.NewCluster.AddressPools;
            options.NewCluster.SubnetSize = request.SubnetSize == 0 ? options.NewCluster.SubnetSize : (int)request.SubnetSize;
            options.NewCluster.DataPathPort = request.DataPathPort == 0 ? options.NewCluster.DataPathPort : (int)request.DataPathPort;
        };
    }

    /// <summary>Converts a request to join a cluster.</summary>
    /// <param name="ownAddress">
    /// The listen address to use if the user didn't specify one, or an empty string for the client's default.
    /// </param>
    /// <exception cref="EngineApiException">A value is not valid.</exception>
    public static Action<ClusterEntryOptions> Read(DockerJoinRequest request, string ownAddress) =>
        Read(request, ownAddress, TryFindAdvertise);

    private static Action<ClusterEntryOptions> Read(DockerEntryRequest request, string ownAddress, Func<string, int, string?> findAdvertise)
    {
        IPEndPoint listen = AddressResolver.FindListen(
            request.ListenAddr == DefaultAddress && ownAddress.Length > 0 ? ownAddress : request.ListenAddr
        );
        string? advertise = request.AdvertiseAddr.Length == 0 ? null : findAdvertise(request.AdvertiseAddr, listen.Port);
        string? dataPath = request.DataPathAddr.Length == 0 ? null : AddressResolver.FindDataPath(request.DataPathAddr).ToString();
        NodeSpec.Types.Availability? availability = ReadAvailability(request.Availability);
        return options =>
        {
            // Combine the configured advertise host with the requested port.
            string own = string.IsNullOrEmpty(options.Advertise)
                ? ""
                : $"{options.Advertise[..options.Advertise.LastIndexOf(':')]}:{listen.Port}";
            options.Listen = listen.ToString();
            options.Advertise = advertise ?? own;
            options.DataPath = dataPath ?? options.DataPath;
            options.Availability = availability ?? options.Availability;
        };
    }

    // Docker ignores an invalid address here, since managers can see the joining node's address.
    private static string? TryFindAdvertise(string text, int port)
    {
        try
        {
            return AddressResolver.FindAdvertise(text, port).ToString();
        }
        catch (EngineApiException)
        {
            return null;
        }
    }

    private static NodeSpec.Types.Availability? ReadAvailability(string text) =>
        text.ToUpperInvariant() switch
        {
            "" => null,
            "ACTIVE" => NodeSpec.Types.Availability.Active,
            "PAUSE" => NodeSpec.Types.Availability.Pause,
            "DRAIN" => NodeSpec.Types.Availability.Drain,
            _ => throw EngineApiException.ServerError($"invalid Availability: \"{text}\""),
        };

    private static void CheckNetworks(DockerInitRequest request)
    {
        uint size = request.SubnetSize == 0 ? ClusterNetworkRules.DefaultSubnetSize : request.SubnetSize;
        if (request.DefaultAddrPool is { } pools)
        {
            if (size > ClusterNetworkRules.MaxSubnetSize)
            {
                throw EngineApiException.ServerError($"subnet size is out of range: {size}");
            }

            if (pools.Find(static pool => !AddressBlock.TryParse(pool.Trim(), out _)) is { } unknown)
            {
                throw EngineApiException.ServerError($"invalid base pool {unknown}: invalid CIDR address: {unknown}");
            }

            if (pools.Find(pool => IPNetwork.TryParse(pool, out IPNetwork range) && range.PrefixLength > size) is { } small)
            {
                throw EngineApiException.ServerError($"invalid CIDR: \"{small}\". Subnet size is too small for pool: {size}");
            }
        }

        if (request.DataPathPort is not 0 and (< ClusterNetworkRules.MinTunnelPort or > ClusterNetworkRules.MaxTunnelPort))
        {
            throw EngineApiException.ServerError(
                "Datapath port number is not in valid range "
                    + $"({ClusterNetworkRules.MinTunnelPort}-{ClusterNetworkRules.MaxTunnelPort}) : {request.DataPathPort}"
            );
        }
    }
}
