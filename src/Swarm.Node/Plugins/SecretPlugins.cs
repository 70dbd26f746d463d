// SPDX-License-Identifier: Apache-2.0
using System.Net.Http.Headers;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager;
using Swarm.Unix;

namespace Swarm.Hosting.Secrets;

/// <summary>
/// Calls secret drivers through Docker's plugin protocol (JSON over HTTP). A driver is located by a NAME.sock socket or a NAME.spec file
/// containing its address. The lookup runs on every call, so drivers can start after the manager. Thread-safe.
/// </summary>
/// <param name="folders">The directories to search, in order.</param>
internal sealed class SecretPlugins(IReadOnlyList<string> folders) : ISecretDriver
{
    private const string Capability = "secretprovider";
    private const long MaxResponseBytes = 1024 * 1024;

    private static readonly MediaTypeHeaderValue MediaType = new("application/vnd.docker.plugins.v1.2+json");

    /// <summary>Gets the directories that Docker Engine searches for plugins.</summary>
    public static IReadOnlyList<string> DockerFolders { get; } = ["/run/docker/plugins", "/etc/docker/plugins", "/usr/lib/docker/plugins"];

    public async Task<ReadOnlyMemory<byte>> GetSecretAsync(SecretSpec secret, ClusterTask task, CancellationToken cancellationToken)
    {
        string name = secret.Driver?.Name ?? "";
        using HttpClient client = Connect(FindAddress(name));
        SecretPluginJson json = SecretPluginJson.Default;
        try
        {
            SecretPluginManifest manifest = await CallAsync(
                client,
                "/Plugin.Activate",
                new SecretPluginRequest(),
                json.SecretPluginManifest,
                cancellationToken
            );
            if (manifest.Implements?.Contains(Capability, StringComparer.OrdinalIgnoreCase) != true)
            {
                throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"plugin {name} does not provide secrets");
            }

            SecretPluginResponse response = await CallAsync(
                client,
                "/SecretProvider.GetSecret",
                SecretPluginRequest.Of(secret, task),
                json.SecretPluginResponse,
                cancellationToken
            );
            return response.Err is { Length: > 0 } error
                ? throw new SwarmException(SwarmErrorCode.Unavailable, error)
                : response.Value ?? [];
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or JsonException)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, $"the call to plugin {name} failed: {e.Message}", e);
        }
    }

    private static async Task<T> CallAsync<T>(
        HttpClient client,
        string path,
        SecretPluginRequest request,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken
    )
    {
        using JsonContent content = JsonContent.Create(request, SecretPluginJson.Default.SecretPluginRequest, MediaType);

        // Buffer to set Content-Length, because many simple plugins can't read a chunked body.
        await content.LoadIntoBufferAsync(cancellationToken);
        using HttpResponseMessage response = await client.PostAsync(new Uri(path, UriKind.Relative), content, cancellationToken);
        string text = await response.Content.ReadAsStringAsync(cancellationToken);
        if (!response.IsSuccessStatusCode)
        {
            throw new HttpRequestException($"{(int)response.StatusCode} {text.Trim().ReplaceLineEndings(" ")}");
        }

        return JsonSerializer.Deserialize(text, type) ?? throw new JsonException("the response is empty");
    }

    private static HttpClient Connect(Uri address)
    {
        Func<SocketsHttpConnectionContext, CancellationToken, ValueTask<Stream>>? connect = null;
        bool isSocket = address.Scheme == "unix";
        if (isSocket)
        {
            connect = async (_, stop) =>
            {
                var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
                try
                {
                    await socket.ConnectAsync(new UnixDomainSocketEndPoint(address.LocalPath), stop);
                    return new NetworkStream(socket, ownsSocket: true);
                }
                catch
                {
                    socket.Dispose();
                    throw;
                }
            };
        }

        var handler = new SendOnceHandler(
            new SocketsHttpHandler
            {
                UseProxy = false,
                AllowAutoRedirect = false,
                ConnectCallback = connect,
            }
        );
        return new HttpClient(handler)
        {
            BaseAddress = isSocket ? new Uri("http://plugin") : new UriBuilder("http", address.Host, address.Port).Uri,
            MaxResponseContentBufferSize = MaxResponseBytes,
            Timeout = Timeout.InfiniteTimeSpan,
        };
    }

    private Uri FindAddress(string name)
    {
        const string Latest = ":latest";
        string file = name.EndsWith(Latest, StringComparison.Ordinal) ? name[..^Latest.Length] : name;
        if (file.Length > 0 && file[0] != '.' && file.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.'))
        {
            foreach (string folder in folders)
            {
                string socket = Path.Combine(folder, file + ".sock");
                string spec = Path.Combine(folder, file + ".spec");
                if (File.Exists(socket))
                {
                    return new Uri("unix://" + socket);
                }

                if (File.Exists(spec))
                {
                    return ReadAddress(spec);
                }
            }
        }

        throw new SwarmException(
            SwarmErrorCode.NotFound,
            $"there is no secret driver '{name}' on the leader. Start the plugin on all managers, listening on {folders[0]}/{file}.sock"
        );
    }

    private static Uri ReadAddress(string file) =>
        Uri.TryCreate(UserFiles.ReadText(file).Trim(), UriKind.Absolute, out Uri? address)
        && (address.Scheme == "unix" || (address.Scheme is "tcp" or "http" && address.Port > 0))
            ? address
            : throw new SwarmException(SwarmErrorCode.InvalidArgument, $"{file} must contain unix:///PATH or tcp://HOST:PORT");
}

/// <summary>Dispatches to a secret's driver by name, preferring the application's drivers over Docker plugins. Thread-safe.</summary>
/// <param name="own">The application's drivers, keyed by name.</param>
/// <param name="plugins">The fallback for all other drivers.</param>
internal sealed class SecretDrivers(IReadOnlyDictionary<string, ISecretDriver> own, SecretPlugins plugins) : ISecretDriver
{
    public Task<ReadOnlyMemory<byte>> GetSecretAsync(SecretSpec secret, ClusterTask task, CancellationToken cancellationToken)
    {
        string name = secret.Driver?.Name ?? "";
        return own.TryGetValue(name, out ISecretDriver? driver)
            ? driver.GetSecretAsync(secret, task, cancellationToken)
            : plugins.GetSecretAsync(secret, task, cancellationToken);
    }
}

/// <summary>A request to a secret driver. Field names follow Docker's plugin protocol, and null fields are omitted.</summary>
internal sealed record SecretPluginRequest
{
    public string? SecretName { get; init; }

    public IDictionary<string, string>? SecretLabels { get; init; }

    public string? ServiceHostname { get; init; }

    [JsonPropertyName("ServiceID")]
    public string? ServiceId { get; init; }

    public string? ServiceName { get; init; }

    public IDictionary<string, string>? ServiceLabels { get; init; }

    [JsonPropertyName("TaskID")]
    public string? TaskId { get; init; }

    public string? TaskName { get; init; }

    public string? TaskImage { get; init; }

    [JsonPropertyName("NodeID")]
    public string? NodeId { get; init; }

    public SecretPluginEndpoint? ServiceEndpointSpec { get; init; }

    public static SecretPluginRequest Of(SecretSpec secret, ClusterTask task) =>
        new()
        {
            SecretName = secret.Annotations?.Name,
            SecretLabels = secret.Annotations?.Labels,
            ServiceHostname = task.Spec?.Container?.Hostname,
            ServiceId = task.ServiceId,
            ServiceName = task.ServiceAnnotations?.Name,
            ServiceLabels = task.ServiceAnnotations?.Labels,
            TaskId = task.Id,
            TaskName = ObjectNaming.GetName(task),
            TaskImage = task.Spec?.Container?.Image,
            NodeId = task.NodeId,
            ServiceEndpointSpec = task.Endpoint?.Spec is { } endpoint ? SecretPluginEndpoint.Of(endpoint) : null,
        };
}

/// <summary>The published ports of a service.</summary>
internal sealed record SecretPluginEndpoint(int Mode, IReadOnlyList<SecretPluginPort> Ports)
{
    public static SecretPluginEndpoint Of(EndpointSpec spec) =>
        new(
            (int)spec.Mode,
            [
                .. spec.Ports.Select(static p => new SecretPluginPort(
                    p.Name,
                    (int)p.Protocol,
                    p.TargetPort,
                    p.PublishedPort,
                    (int)p.PublishMode
                )),
            ]
        );
}

/// <summary>A published port.</summary>
internal sealed record SecretPluginPort(string Name, int Protocol, uint TargetPort, uint PublishedPort, int PublishMode);

/// <summary>The interfaces that a plugin implements.</summary>
internal sealed record SecretPluginManifest(IReadOnlyList<string>? Implements);

/// <summary>A secret driver's response. The value is base64-encoded on the wire.</summary>
internal sealed record SecretPluginResponse(byte[]? Value, string? Err);

/// <summary>Serializes messages without reflection.</summary>
[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(SecretPluginRequest))]
[JsonSerializable(typeof(SecretPluginManifest))]
[JsonSerializable(typeof(SecretPluginResponse))]
internal sealed partial class SecretPluginJson : JsonSerializerContext;
