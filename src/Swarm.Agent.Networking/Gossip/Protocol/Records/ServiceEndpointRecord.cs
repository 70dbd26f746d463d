// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Google.Protobuf;
using Swarm.Agent.Networking.Wire;

namespace Swarm.Agent.Networking;

/// <summary>An immutable record of a container's names, service and published ports on an overlay network.</summary>
internal sealed record ServiceEndpointRecord(string Name, IPAddress Address)
{
    /// <summary>The name of the table.</summary>
    public const string Table = "endpoint_table";

    // Docker's placeholder for a missing address.
    private const string NoAddress = "<nil>";

    /// <summary>The service ID, or empty for a user-started container.</summary>
    public string ServiceId { get; init; } = "";

    /// <summary>The service name, or empty if there is no service.</summary>
    public string ServiceName { get; init; } = "";

    /// <summary>The service's virtual IP, or null if its name resolves directly to its containers.</summary>
    public IPAddress? VirtualAddress { get; init; }

    /// <summary>The service ports published on every node, if any. Docker sets them only on the ingress network.</summary>
    public IReadOnlyList<PortValue> Ports { get; init; } = [];

    /// <summary>Additional names for the service, if any.</summary>
    public IReadOnlyList<string> ServiceAliases { get; init; } = [];

    /// <summary>Additional names for the container, if any.</summary>
    public IReadOnlyList<string> Aliases { get; init; } = [];

    /// <summary>Whether the container is draining and should receive no new connections.</summary>
    public bool IsDisabled { get; init; }

    /// <summary>Parses a table entry's value.</summary>
    /// <returns>The record, or null if the value is invalid.</returns>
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

    /// <summary>Serializes the record as a table entry value.</summary>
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
