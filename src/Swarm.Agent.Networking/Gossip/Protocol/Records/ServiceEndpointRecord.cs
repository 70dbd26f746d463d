// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Google.Protobuf;
using Swarm.Agent.Networking.Wire;

namespace Swarm.Agent.Networking;

/// <summary>A container in an overlay network: its names, its service, and the published ports. Immutable.</summary>
internal sealed record ServiceEndpointRecord(string Name, IPAddress Address)
{
    /// <summary>The name of the table.</summary>
    public const string Table = "endpoint_table";

    // Docker Engines write this text for a missing address.
    private const string NoAddress = "<nil>";

    /// <summary>The id of the service. Default: empty, for a container that a user started.</summary>
    public string ServiceId { get; init; } = "";

    /// <summary>The name of the service. Default: empty.</summary>
    public string ServiceName { get; init; } = "";

    /// <summary>The virtual address of the service. Default: null, if its name leads to the containers.</summary>
    public IPAddress? VirtualAddress { get; init; }

    /// <summary>
    /// The ports of the service that all nodes publish. Docker Engines set them only in the network for published ports. Default: none.
    /// </summary>
    public IReadOnlyList<PortValue> Ports { get; init; } = [];

    /// <summary>More names of the service. Default: none.</summary>
    public IReadOnlyList<string> ServiceAliases { get; init; } = [];

    /// <summary>More names of the container. Default: none.</summary>
    public IReadOnlyList<string> Aliases { get; init; } = [];

    /// <summary>Whether the container gets no new connections, because it will stop. Default: false.</summary>
    public bool IsDisabled { get; init; }

    /// <summary>Reads the value of an entry.</summary>
    /// <returns>The record. Null if the value is invalid.</returns>
    public static ServiceEndpointRecord? TryParse(ReadOnlyMemory<byte> value)
    {
        try
        {
            EndpointValue endpoint = EndpointValue.Parser.ParseFrom(value.Span);
            return endpoint.Name.Length == 0 || !IPAddress.TryParse(endpoint.Address, out IPAddress? address)
                ? null
                : new ServiceEndpointRecord(endpoint.Name, address)
                {
                    ServiceId = endpoint.ServiceId,
                    ServiceName = endpoint.ServiceName,
                    VirtualAddress = IPAddress.TryParse(endpoint.VirtualAddress, out IPAddress? virtualAddress) ? virtualAddress : null,
                    Ports = [.. endpoint.Ports],
                    ServiceAliases = [.. endpoint.ServiceAliases],
                    Aliases = [.. endpoint.Aliases],
                    IsDisabled = endpoint.IsDisabled,
                };
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }

    /// <summary>Creates the value of an entry.</summary>
    public ReadOnlyMemory<byte> ToValue() =>
        new EndpointValue
        {
            Name = Name,
            Address = Address.ToString(),
            ServiceId = ServiceId,
            ServiceName = ServiceName,
            VirtualAddress = VirtualAddress?.ToString() ?? NoAddress,
            Ports = { Ports },
            ServiceAliases = { ServiceAliases },
            Aliases = { Aliases },
            IsDisabled = IsDisabled,
        }.ToByteArray();
}
