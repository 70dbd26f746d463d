// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Standalone.Engines;

/// <summary>The complete response of an engine.</summary>
/// <param name="Status">The HTTP status.</param>
/// <param name="ContentType">The type of the body. Empty if there is none.</param>
/// <param name="Body">The body.</param>
internal sealed record EngineReply(int Status, string ContentType, ReadOnlyMemory<byte> Body)
{
    /// <summary>Gets whether the engine did what the request says.</summary>
    public bool IsSuccess => Status is >= 200 and < 400;

    /// <summary>Gets whether the engine does not have the object of the request.</summary>
    public bool IsNotFound => Status == StatusCodes.Status404NotFound;

    /// <summary>Gets the body of a successful response.</summary>
    /// <exception cref="EngineApiException">The engine returned an error. The client gets the same error.</exception>
    public JsonNode GetResult() => IsSuccess && JsonFields.Parse(Body.Span) is { } json
        ? json
        : throw CreateError();

    /// <summary>Creates the error with the text of the engine.</summary>
    public EngineApiException CreateError() => new(
        IsSuccess ? StatusCodes.Status502BadGateway : Status,
        JsonFields.Parse(Body.Span).GetText("message") is { Length: > 0 } text ? text : $"the Docker Engine returned the status {Status}");

    /// <summary>Sends the response to the client.</summary>
    public Task SendToAsync(EngineRequest request) =>
        Body.IsEmpty ? request.WriteEmptyAsync(Status) : request.WriteAsync(Body, ContentType, Status);
}
