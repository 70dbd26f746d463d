// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Dashboard.Http;

namespace Swarm.EngineApi.Http;

/// <summary>Runs the route of a request. Adds the headers that each response has, and converts exceptions into error responses.</summary>
internal static class EngineEndpoint
{
    /// <summary>The part of the path that contains the version.</summary>
    public const string VersionPart = "version";

    /// <summary>The version of the Docker Engine whose behaviour this package has.</summary>
    public const string EngineVersion = "28.5.2";

    /// <summary>Handles a request.</summary>
    public static async Task InvokeAsync(HttpContext http, int maxBodyBytes, Func<EngineRequest, Task> route)
    {
        string? version = http.GetRouteValue(VersionPart) as string;
        AddHeaders(http.Response.Headers);
        try
        {
            if (SiteCheck.IsFromOtherPage(http))
            {
                throw EngineApiException.Forbidden(
                    "web pages cannot use this API. To open it in a browser, use the IP address of this machine"
                );
            }

            await route(new EngineRequest(http, ApiVersions.Negotiate(version), maxBodyBytes));
        }
        catch (Exception) when (http.RequestAborted.IsCancellationRequested)
        {
            // The client disconnected, so nobody reads a response.
        }
        catch (Exception e)
        {
            EngineApiException? known = EngineErrors.Find(e);
            if (known is null)
            {
                LogDefect(http, e);
            }

            if (http.Response.HasStarted)
            {
                // Only a broken connection shows the client that the response is incomplete.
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

    /// <summary>Responds to the request with which each client starts: it selects the version, and reads the state of the node.</summary>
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

    private static void AddHeaders(IHeaderDictionary headers)
    {
        headers["Api-Version"] = ApiVersions.Newest.ToString();
        headers["Docker-Experimental"] = "false";
        headers["Ostype"] = "linux";
        headers.Server = $"Docker/{EngineVersion} (linux)";
    }

    // Clients that are too old expect a text, not JSON.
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

    private static void LogDefect(HttpContext http, Exception error) =>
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
