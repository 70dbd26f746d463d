// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Net;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.Logging;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Tests.Standalone.Support;

/// <summary>
/// An in-memory Docker Engine on a local port. It has containers, images, networks and volumes, but runs nothing. Thread-safe.
/// </summary>
internal sealed class FakeEngine(string name, params string[] labels) : IAsyncDisposable
{
    private readonly Lock _lock = new();
    private readonly int _port = TestPorts.Take();
    private readonly List<FakeEventStream> _streams = [];
    private WebApplication? _app;
    private int _ids;

    /// <summary>Gets the host name.</summary>
    public string Name => name;

    public Uri Address => new($"tcp://127.0.0.1:{_port}");

    /// <summary>Gets the containers by ID, as inspect responses.</summary>
    public ConcurrentDictionary<string, JsonObject> Containers { get; } = new();

    /// <summary>Gets the images by name.</summary>
    public ConcurrentDictionary<string, string> Images { get; } = new() { ["busybox"] = "sha256:1" };

    /// <summary>Gets the networks by name.</summary>
    public ConcurrentDictionary<string, JsonObject> Networks { get; } = new() { ["bridge"] = CreateObject("bridge") };

    /// <summary>Gets the volumes by name.</summary>
    public ConcurrentDictionary<string, JsonObject> Volumes { get; } = new();

    /// <summary>Gets the requests, for example <c>POST /containers/create?name=web</c>.</summary>
    public ConcurrentQueue<string> Requests { get; } = new();

    /// <summary>Gets or sets the engine's maximum API version.</summary>
    public string ApiVersion { get; set; } = "1.51";

    /// <summary>Gets or sets a predicate for the unversioned paths that the engine rejects, or null for none.</summary>
    public Func<string, bool>? Rejects { get; set; }

    /// <summary>Gets the TLS settings, or null for unencrypted connections.</summary>
    public HttpsConnectionAdapterOptions? Tls { get; init; }

    public async Task StartAsync()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder
            .WebHost.UseKestrelHttpsConfiguration()
            .ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, _port, listen =>
                {
                    if (Tls is not null)
                    {
                        listen.UseHttps(Tls);
                    }
                }));
        _app = builder.Build();
        _app.Use(
            async (http, next) =>
            {
                string path = http.Request.Path.Value!;
                Requests.Enqueue($"{http.Request.Method} {path}{Uri.UnescapeDataString(http.Request.QueryString.Value!)}");
                http.Request.Path = path.StartsWith("/v1.", StringComparison.Ordinal) ? path[path.IndexOf('/', 1)..] : path;
                if (Rejects?.Invoke(http.Request.Path.Value!) == true)
                {
                    http.Response.StatusCode = StatusCodes.Status500InternalServerError;
                    await http.Response.WriteAsync("""{"message":"rejected by the test"}""", http.RequestAborted);
                    return;
                }

                await next(http);
            }
        );
        _app.UseRouting();
        FakeEngineRoutes.Map(_app, this);
        await _app.StartAsync(TestContext.Current.CancellationToken);
    }

    /// <summary>Drops all connections, as if the engine had crashed. Its containers remain.</summary>
    public async Task StopAsync()
    {
        lock (_lock)
        {
            _streams.ForEach(static s => s.End());
            _streams.Clear();
        }

        await _app!.DisposeAsync();
        _app = null;
    }

    public JsonObject Info() => Samples.Info(name, labels);

    /// <summary>Creates a container, as another client of the engine would.</summary>
    public string Create(string containerName, JsonNode? config = null, string state = "created")
    {
        JsonObject container = Samples.Inspect($"{name[^1]}{Interlocked.Increment(ref _ids):x}", containerName, state);
        container["Config"] = config?.DeepClone() ?? container["Config"]!.DeepClone();
        container["HostConfig"] = config?["HostConfig"]?.DeepClone() ?? new JsonObject();
        string id = container.GetText("Id");
        Containers[id] = container;
        Publish("create", id);
        return id;
    }

    /// <summary>Runs code with exclusive access to the engine's objects.</summary>
    public T Use<T>(Func<T> use)
    {
        lock (_lock)
        {
            return use();
        }
    }

    /// <summary>Finds a container by ID, name or ID prefix.</summary>
    public JsonObject? Find(string reference) =>
        Containers.GetValueOrDefault(reference)
        ?? Containers.Values.FirstOrDefault(c => c.GetText("Name") == $"/{reference}")
        ?? Containers.FirstOrDefault(c => c.Key.StartsWith(reference, StringComparison.Ordinal)).Value;

    /// <summary>Sends an event to all subscribers.</summary>
    public void Publish(string action, string id)
    {
        lock (_lock)
        {
            string line = new JsonObject
            {
                ["Type"] = "container",
                ["Action"] = action,
                ["Actor"] = new JsonObject
                {
                    ["ID"] = id,
                    ["Attributes"] = new JsonObject { ["name"] = id },
                },
                ["timeNano"] = (DateTimeOffset.UtcNow - DateTimeOffset.UnixEpoch).Ticks * 100,
            }.ToJsonString();
            _streams.ForEach(s => s.Send(line));
        }
    }

    /// <summary>Starts an event stream.</summary>
    public FakeEventStream Subscribe()
    {
        lock (_lock)
        {
            var stream = new FakeEventStream();
            _streams.Add(stream);
            return stream;
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_app is not null)
        {
            await StopAsync();
        }
    }

    private static JsonObject CreateObject(string objectName) =>
        new()
        {
            [nameof(Name)] = objectName,
            ["Id"] = $"id-{objectName}",
            ["Scope"] = "local",
        };
}
