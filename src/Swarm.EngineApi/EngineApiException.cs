// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;

namespace Swarm.EngineApi.Http;

/// <summary>An error response. Clients match on the message, so it must be identical to Docker's.</summary>
/// <param name="status">The HTTP status.</param>
/// <param name="message">The message that the client displays.</param>
internal sealed class EngineApiException(int status, string message) : Exception(message)
{
    /// <summary>Gets the HTTP status.</summary>
    public int Status => status;

    /// <summary>Creates an error with status 400.</summary>
    public static EngineApiException BadRequest(string message) => new(StatusCodes.Status400BadRequest, message);

    /// <summary>Creates the error for a reference to an object that does not exist.</summary>
    /// <param name="kind">The object kind, such as <c>service</c>.</param>
    /// <param name="reference">The ID or name supplied by the client.</param>
    public static EngineApiException NotFound(string kind, string reference) => NotFound($"{kind} {reference} not found");

    /// <summary>Creates the error for an unknown path or unsupported HTTP method.</summary>
    public static EngineApiException NoRoute() => NotFound("page not found");

    /// <summary>Creates the error for a reference that matches several objects.</summary>
    /// <param name="kind">The object kind, such as <c>service</c>.</param>
    /// <param name="reference">The ID or name supplied by the client.</param>
    /// <param name="matches">The number of matching objects.</param>
    public static EngineApiException Ambiguous(string kind, string reference, int matches) =>
        BadRequest($"{kind} {reference} is ambiguous ({matches} matches found)");

    /// <summary>Creates a 503 error for a request that the node cannot serve in its current state.</summary>
    public static EngineApiException Unavailable(string message) => new(StatusCodes.Status503ServiceUnavailable, message);

    /// <summary>Creates an error with status 403.</summary>
    public static EngineApiException Forbidden(string message) => new(StatusCodes.Status403Forbidden, message);

    /// <summary>Creates an error with status 404.</summary>
    public static EngineApiException NotFound(string message) => new(StatusCodes.Status404NotFound, message);

    /// <summary>Creates an error with status 409.</summary>
    public static EngineApiException Conflict(string message) => new(StatusCodes.Status409Conflict, message);

    /// <summary>Creates an error with status 500, which Docker also uses for many client errors.</summary>
    public static EngineApiException ServerError(string message) => new(StatusCodes.Status500InternalServerError, message);
}
