// SPDX-License-Identifier: Apache-2.0
using System.Threading.Channels;
using Microsoft.AspNetCore.Http;

namespace Swarm.EngineApi.Tests.Standalone.Support;

/// <summary>The response to one events request.</summary>
internal sealed class FakeEventStream
{
    private readonly Channel<string> _lines = Channel.CreateUnbounded<string>();

    public void Send(string line) => _lines.Writer.TryWrite(line);

    public void End() => _lines.Writer.TryComplete();

    public async Task WriteAsync(HttpContext http)
    {
        await http.Response.Body.FlushAsync(http.RequestAborted);
        await foreach (string line in _lines.Reader.ReadAllAsync(http.RequestAborted))
        {
            await http.Response.WriteAsync(line + "\n", http.RequestAborted);
            await http.Response.Body.FlushAsync(http.RequestAborted);
        }
    }
}
