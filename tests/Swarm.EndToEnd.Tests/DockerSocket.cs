// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Builder;

namespace Swarm.EndToEnd.Tests;

/// <summary>Sends Docker API requests to a Unix socket. Public because a documentation example uses it.</summary>
public static class DockerSocket
{
    /// <summary>Creates a client for the socket at the given path.</summary>
    public static HttpClient Connect(string path) =>
        new(
            new SocketsHttpHandler
            {
                ConnectCallback = async (_, cancellationToken) =>
                {
                    var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
                    try
                    {
                        await socket.ConnectAsync(new UnixDomainSocketEndPoint(path), cancellationToken);
                        return new NetworkStream(socket, ownsSocket: true);
                    }
                    catch
                    {
                        socket.Dispose();
                        throw;
                    }
                },
            }
        )
        {
            BaseAddress = new Uri("http://docker"),
            Timeout = TestLimits.Hang,
        };

    /// <summary>Creates a cluster, as <c>docker swarm init</c> does.</summary>
    public static Task InitAsync(HttpClient http) =>
        PostAsync(http, "/v1.50/swarm/init", $$"""{"ListenAddr":"127.0.0.1:{{ProcessCluster.FreePort()}}","AdvertiseAddr":"127.0.0.1"}""");

    /// <summary>Sends a request that must succeed.</summary>
    public static async Task PostAsync(HttpClient http, string path, string json)
    {
        using var content = new StringContent(json, Encoding.UTF8, "application/json");
        using HttpResponseMessage response = await http.PostAsync(path, content);
        if (response.StatusCode != HttpStatusCode.OK)
        {
            throw new InvalidOperationException($"{path}: {response.StatusCode} {await response.Content.ReadAsStringAsync()}");
        }
    }

    /// <summary>Gets the node's state.</summary>
    public static async Task<string> ReadStateAsync(HttpClient http)
    {
        using HttpResponseMessage response = await http.GetAsync("/_ping");
        return response.Headers.GetValues("Swarm").Single();
    }

    /// <summary>Starts an example program and creates its cluster through the socket.</summary>
    /// <returns>The node's state before and after.</returns>
    public static async Task<string> StartAndInitAsync(WebApplication app, string path)
    {
        app.Urls.Add($"http://unix:{path}");
        await app.StartAsync();
        using HttpClient http = Connect(path);
        string before = await ReadStateAsync(http);
        if (before == "inactive")
        {
            await InitAsync(http);
        }

        string states = $"{before} {await ReadStateAsync(http)} {await http.GetStringAsync("/hello")}";
        await app.StopAsync();
        await app.DisposeAsync();
        return states;
    }
}
