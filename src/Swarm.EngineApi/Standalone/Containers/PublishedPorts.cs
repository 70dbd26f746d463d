// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Standalone.Containers;

/// <summary>
/// Replaces wildcard addresses in published ports with the engine's address, so that users don't try to connect to their own machine.
/// </summary>
internal static class PublishedPorts
{
    /// <summary>Rewrites a port list in place.</summary>
    /// <param name="field">The name of the address field.</param>
    /// <param name="address">The engine's address. If empty, the ports are left unchanged.</param>
    public static void Change(JsonArray ports, string field, string address)
    {
        if (address.Length == 0)
        {
            return;
        }

        // Engines list each port twice: for IPv4 and for IPv6.
        HashSet<(long, string)> onIPv4 = [.. ports.Where(port => port.GetText(field) == "0.0.0.0").Select(GetContainerPort)];
        ports.RemoveAll(port => port.GetText(field) == "::" && onIPv4.Contains(GetContainerPort(port)));
        foreach (JsonObject port in ports.OfType<JsonObject>().Where(port => port.GetText(field) is "0.0.0.0" or "::"))
        {
            port[field] = address;
        }
    }

    /// <summary>Rewrites the ports in a container inspect response.</summary>
    public static void Change(JsonNode container, string address)
    {
        foreach ((_, JsonNode? bindings) in container.Get("NetworkSettings").GetFields("Ports"))
        {
            if (bindings is JsonArray ports)
            {
                Change(ports, "HostIp", address);
            }
        }
    }

    // The host port is ignored, because an engine can assign different ephemeral ports for IPv4 and IPv6.
    private static (long Number, string Protocol) GetContainerPort(JsonNode? port) => (port.GetNumber("PrivatePort"), port.GetText("Type"));
}
