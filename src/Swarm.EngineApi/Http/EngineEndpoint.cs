// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Dashboard.Http;

namespace Swarm.EngineApi.Http;

/// <summary>Invokes route handlers, adding common response headers and converting exceptions into error responses.</summary>
internal static class EngineEndpoint
{
    /// <summary>The name of the route parameter that holds the API version.</summary>
    public const string VersionPart = "version";

    /// <summary>The Docker Engine version that this package emulates.</summary>
    public const string EngineVersion = "28.5.2";

    /// <summary>Handles a request.</summary>
    public static async Task InvokeAsync(HttpContext http, int maxBodyBytes, Func<EngineRequest, Task> route)
    {
        string? version = http.GetRouteValue(VersionPart) as string;
        AddHeaders(http.Response.Headers);
        try
        {
            if (SiteCheck.IsCrossSiteRequest(http))
            {
                throw EngineApiException.Forbidden(
                    "cross-site requests are not allowed. To open this API in a browser, use this machine's IP address"
                );
            }

            if (IsOpenByAccident(http))
            {
                throw EngineApiException.Forbidden(
                    "requests over TCP need authorization. Listen on a Unix socket, require client certificates, or call "
                        + "RequireAuthorization() on the API's endpoints. To admit anyone who can connect, call AllowAnonymous() instead"
                );
            }

            await route(new EngineRequest(http, ApiVersions.Negotiate(version), maxBodyBytes));
        }
        catch (Exception) when (http.RequestAborted.IsCancellationRequested)
        {
            // The client disconnected, so no response is needed.
        }
        catch (Exception e)
        {
            EngineApiException? known = EngineErrors.Find(e);
            if (known is null)
            {
                LogUnhandledException(http, e);
            }

            if (http.Response.HasStarted)
            {
                // Aborting is the only way to tell the client that the response is incomplete.
                http.Abort();
                return;
            }

            await WriteErrorAsync(
                http,
                known ?? EngineApiException.ServerError($"internal error: {e.Message}"),
                isPlainText: version is not null && ApiVersions.Parse(version) < ApiVersions.Oldest
            );
        }
    }

    /// <summary>Answers the initial ping, which clients use to negotiate the API version and read the node's state.</summary>
    public static Task WritePingAsync(EngineRequest request, string swarmState)
    {
        IHeaderDictionary headers = request.Http.Response.Headers;
        headers.CacheControl = "no-cache, no-store, must-revalidate";
        headers.Pragma = "no-cache";
        headers["Builder-Version"] = "2";
        headers["Swarm"] = swarmState;
        byte[] body = HttpMethods.IsHead(request.Http.Request.Method) ? [] : "OK"u8.ToArray();
        return request.WriteAsync(body, "text/plain; charset=utf-8");
    }

    // Any client can run code as root. Loopback is open to every local user and proxy, and the application's ordinary users can sign in too.
    private static bool IsOpenByAccident(HttpContext http) =>
        http.Connection.RemoteIpAddress is not null
        && http.Connection.ClientCertificate is null
        && http.GetEndpoint()?.Metadata.Any(static m => m is IAuthorizeData or IAllowAnonymous) != true;

    private static void AddHeaders(IHeaderDictionary headers)
    {
        headers["Api-Version"] = ApiVersions.Newest.ToString();
        headers["Docker-Experimental"] = "false";
        headers["Ostype"] = "linux";
        headers.Server = $"Docker/{EngineVersion} (linux)";
    }

    // Clients older than the minimum API version expect plain text rather than JSON.
    private static async Task WriteErrorAsync(HttpContext http, EngineApiException error, bool isPlainText)
    {
        var response = new EngineRequest(http, ApiVersions.Newest, maxBodyBytes: 0);
        if (isPlainText)
        {
            http.Response.Headers.XContentTypeOptions = "nosniff";
            await response.WriteAsync(System.Text.Encoding.UTF8.GetBytes(error.Message + "\n"), "text/plain; charset=utf-8", error.Status);
        }
        else
        {
            await response.WriteAsync(new DockerError { Message = error.Message }, error.Status);
        }
    }

    private static void LogUnhandledException(HttpContext http, Exception error) =>
        EngineApiLog.RequestFailed(
            http.RequestServices.GetRequiredService<ILoggerFactory>().CreateLogger("Swarm.EngineApi"),
            http.Request.Method,
            http.Request.Path.Value ?? "",
            error
        );
}

/// <summary>The body of an error response.</summary>
internal sealed record DockerError
{
    [JsonPropertyName("message")]
    public string Message { get; set; } = "";
}
