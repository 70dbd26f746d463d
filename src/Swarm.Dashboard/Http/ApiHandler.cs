// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Swarm.Core;

namespace Swarm.Dashboard.Http;

/// <summary>Wraps API handlers to reject cross-site requests and report errors as JSON. Thread-safe.</summary>
/// <param name="logger">Logs unexpected exceptions.</param>
/// <param name="isOfOwnPage">
/// A fallback check that a request came from the dashboard, for when a proxy has rewritten the <c>Host</c> header.
/// </param>
internal sealed class ApiHandler(ILogger logger, Func<HttpContext, Task<bool>> isOfOwnPage)
{
    /// <summary>Creates the request delegate for a route.</summary>
    /// <param name="handle">The request handler, which may throw <see cref="SwarmException"/>.</param>
    public RequestDelegate Create(Func<HttpContext, Task> handle) =>
        async http =>
        {
            ApiResponse.Protect(http.Response);
            try
            {
                if (
                    SiteCheck.FindProblem(http.Request) is { } problem
                    && !(SiteCheck.HasOnlyOrigin(http.Request) && await isOfOwnPage(http))
                )
                {
                    await ApiResponse.WriteErrorAsync(http, StatusCodes.Status403Forbidden, problem);
                    return;
                }

                await handle(http);
            }
            catch (Exception) when (http.RequestAborted.IsCancellationRequested)
            {
                // The client disconnected.
            }
            catch (Exception e) when (!http.Response.HasStarted)
            {
                (int status, string error) = Describe(http, e);
                await ApiResponse.WriteErrorAsync(http, status, error);
            }
        };

    private (int Status, string Error) Describe(HttpContext http, Exception e)
    {
        switch (e)
        {
            case SwarmException error:
                return (ApiResponse.GetStatus(error.Code), ApiHints.Remove(error.Explain()));
            case BadHttpRequestException error:
                return (error.StatusCode, error.Message);
            case JsonException { Path: { Length: > 2 } path, InnerException: not JsonException }:
                // The path starts with "$.".
                return (StatusCodes.Status400BadRequest, $"the value of '{path[2..]}' has the wrong type, or is out of range");
            case JsonException:
                return (StatusCodes.Status400BadRequest, "the request does not contain valid JSON");
            default:
                DashboardLog.RequestFailed(logger, http.Request.Method, http.Request.Path, e);
                return (StatusCodes.Status500InternalServerError, "an internal error occurred. See the server log for details");
        }
    }
}
