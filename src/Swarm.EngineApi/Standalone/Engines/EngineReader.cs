// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Nodes;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Containers;

namespace Swarm.EngineApi.Standalone.Engines;

/// <summary>Reads an engine's details, containers and events. This class is thread-safe.</summary>
/// <param name="endpoint">The address of the engine.</param>
/// <param name="client">The client used to send requests.</param>
/// <param name="limit">The timeout for each response.</param>
internal sealed class EngineReader(Uri endpoint, EngineClient client, TimeSpan limit)
{
    // Subscribe only to events that change a container's name, resources or state. Others, such as health checks, are noisy.
    private const string Events =
        """{"type":["container"],"event":["create","start","die","destroy","pause","unpause","rename","update"]}""";

    private const int MaxParallelRequests = 8;

    /// <summary>Reads the engine's details.</summary>
    /// <exception cref="EngineApiException">The engine did not respond.</exception>
    public async Task<EngineDetails> ReadDetailsAsync(CancellationToken cancellationToken) =>
        EngineDetails.Read((await GetAsync("/info", cancellationToken)).GetResult(), await FindAddressAsync(cancellationToken));

    /// <summary>Reads all containers.</summary>
    /// <exception cref="EngineApiException">The engine did not respond.</exception>
    public async Task<IReadOnlyList<ContainerRecord>> ReadContainersAsync(CancellationToken cancellationToken)
    {
        JsonNode list = (await GetAsync("/containers/json?all=1", cancellationToken)).GetResult();
        var containers = new List<ContainerRecord>();
        foreach (JsonNode?[] some in list.AsItems().Chunk(MaxParallelRequests))
        {
            ContainerRecord?[] read = await Task.WhenAll(some.Select(c => ReadContainerAsync(c.GetText("Id"), cancellationToken)));
            containers.AddRange(read.OfType<ContainerRecord>());
        }

        return containers;
    }

    /// <summary>Reads a container.</summary>
    /// <param name="reference">The container ID or name.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <returns>The container, or null if it doesn't exist.</returns>
    /// <exception cref="EngineApiException">The engine did not respond.</exception>
    public async Task<ContainerRecord?> ReadContainerAsync(string reference, CancellationToken cancellationToken)
    {
        EngineReply reply = await GetAsync($"/containers/{Uri.EscapeDataString(reference)}/json", cancellationToken);
        return reply.IsNotFound ? null : ContainerRecord.Read(reply.GetResult());
    }

    /// <summary>Opens a stream of all subsequent container events.</summary>
    /// <exception cref="EngineApiException">The engine did not respond or rejected the request.</exception>
    public Task<Stream> OpenEventsAsync(CancellationToken cancellationToken) =>
        client.OpenStreamAsync(EngineCall.Get($"/events?filters={Uri.EscapeDataString(Events)}"), limit, cancellationToken);

    /// <summary>Reads events until the connection closes.</summary>
    /// <param name="events">The event stream, which this method disposes.</param>
    /// <param name="cancellationToken">Cancels the enumeration.</param>
    /// <returns>The IDs of the containers that changed.</returns>
    /// <exception cref="EngineApiException">The connection was closed.</exception>
    public static async IAsyncEnumerable<string> ReadEventsAsync(
        Stream events,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        using var reader = new StreamReader(events);
        while (await ReadLineAsync(reader, cancellationToken) is { } line)
        {
            if (JsonFields.Parse(Encoding.UTF8.GetBytes(line)).Get("Actor").GetText("ID") is { Length: > 0 } id)
            {
                yield return id;
            }
        }

        throw EngineApiException.Unavailable("the engine stopped");
    }

    private static async Task<string?> ReadLineAsync(StreamReader reader, CancellationToken cancellationToken)
    {
        try
        {
            return await reader.ReadLineAsync(cancellationToken);
        }
        catch (Exception e) when (EngineLink.IsConnectionError(e))
        {
            throw EngineApiException.Unavailable($"the connection was lost: {e.Message}");
        }
    }

    private Task<EngineReply> GetAsync(string path, CancellationToken cancellationToken) =>
        client.SendAsync(EngineCall.Get(path), limit, cancellationToken);

    private async Task<string> FindAddressAsync(CancellationToken cancellationToken)
    {
        if (endpoint.Scheme == "unix")
        {
            return "";
        }

        try
        {
            IPAddress[] addresses = await Dns.GetHostAddressesAsync(endpoint.DnsSafeHost, cancellationToken);
            IPAddress? first = Array.Find(addresses, static a => a.AddressFamily == AddressFamily.InterNetwork)
                ?? addresses.FirstOrDefault();
            return first?.ToString() ?? "";
        }
        catch (SocketException)
        {
            return "";
        }
    }
}
