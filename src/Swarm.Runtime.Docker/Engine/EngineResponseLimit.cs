// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Http.Headers;

namespace Swarm.Runtime.Docker.Engine;

/// <summary>Bounds the part of an engine's response that a reader holds in memory. Swarm.EngineApi also compiles this file.</summary>
internal static class EngineResponseLimit
{
    /// <summary>The maximum size of a document, or of one line in a stream. A list of 10,000 containers takes about 20 MiB.</summary>
    public const int MaxBytes = 64 << 20;

    /// <summary>Makes reads of the response body throw <see cref="HttpIOException"/> once it exceeds <see cref="MaxBytes"/>.</summary>
    public static async Task ApplyAsync(HttpRequestMessage request, HttpResponseMessage response)
    {
        // An error is a document, whatever the request.
        string[] path = response.IsSuccessStatusCode ? request.RequestUri!.AbsolutePath.Split('/') : [];
        bool isRaw = path is [.., "logs" or "attach" or "archive" or "export" or "get"];
        if (isRaw || response.StatusCode == HttpStatusCode.SwitchingProtocols)
        {
            return;
        }

        bool isLines = path is [.., "events" or "stats" or "load" or "push"] or [.., "images", "create"];
        long held = 0;
        HttpContent original = response.Content;
        Stream body = await original.ReadAsStreamAsync();
        response.Content = new StreamContent(new InterceptedStream(body, ReadAsync));
        foreach ((string name, HeaderStringValues values) in original.Headers.NonValidated)
        {
            response.Content.Headers.TryAddWithoutValidation(name, values);
        }

        async Task<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken)
        {
            int count = await body.ReadAsync(buffer, cancellationToken);
            bool endsLine = isLines && buffer.Span[..count].Contains((byte)'\n');
            held = endsLine ? 0 : held + count;
            if (held > MaxBytes)
            {
                throw new HttpIOException(HttpRequestError.InvalidResponse, $"The response is larger than {MaxBytes >> 20} MiB.");
            }

            return count;
        }
    }
}
