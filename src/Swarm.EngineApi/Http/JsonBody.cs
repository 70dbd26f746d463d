// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Net.Http.Headers;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Http;

/// <summary>Reads the body of a request: checks its content type, and limits its size.</summary>
internal static class JsonBody
{
    private const int ChunkBytes = 16 * 1024;

    /// <summary>Reads the body. After that, the request still contains it, so that it can be forwarded.</summary>
    /// <param name="http">The request.</param>
    /// <param name="maxBytes">The maximum size.</param>
    /// <returns>The body. Empty if there is none.</returns>
    /// <exception cref="EngineApiException">The body is not JSON, or it is too large.</exception>
    public static async Task<byte[]> ReadAsync(HttpContext http, int maxBytes)
    {
        HttpRequest request = http.Request;
        if (!(http.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody ?? request.ContentLength != 0))
        {
            return [];
        }

        CheckContentType(request.ContentType ?? "");
        if (request.ContentLength > maxBytes)
        {
            throw TooLarge(maxBytes);
        }

        using var body = new MemoryStream();
        byte[] chunk = new byte[ChunkBytes];
        while (await request.Body.ReadAsync(chunk, http.RequestAborted) is > 0 and var length)
        {
            if (body.Length + length > maxBytes)
            {
                throw TooLarge(maxBytes);
            }

            body.Write(chunk, 0, length);
        }

        byte[] complete = body.ToArray();
        request.Body = new MemoryStream(complete, writable: false);
        return complete;
    }

    private static void CheckContentType(string text)
    {
        if (!MediaTypeHeaderValue.TryParse(text, out MediaTypeHeaderValue? type))
        {
            throw EngineApiException.BadRequest(
                text.Length == 0 ? "malformed Content-Type header (): mime: no media type" : $"malformed Content-Type header ({text})");
        }

        if (!type.MediaType.Equals(EngineJson.ContentType, StringComparison.OrdinalIgnoreCase))
        {
            throw EngineApiException.BadRequest($"unsupported Content-Type header ({text}): must be '{EngineJson.ContentType}'");
        }
    }

    private static EngineApiException TooLarge(int maxBytes) => new(
        StatusCodes.Status413PayloadTooLarge, $"the request body is too large: the maximum is {maxBytes} bytes");
}
