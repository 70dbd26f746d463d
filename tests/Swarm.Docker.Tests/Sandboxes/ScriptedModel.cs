// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Microsoft.Extensions.AI;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>A model that makes the given tool calls, one per turn, and then answers with the last result.</summary>
internal sealed class ScriptedModel(params (string Tool, object Arguments)[] calls) : IChatClient
{
    /// <summary>Gets the tool results that the model saw in its last turn.</summary>
    public string[] Results { get; private set; } = [];

    public Task<ChatResponse> GetResponseAsync(IEnumerable<ChatMessage> messages, ChatOptions? options, CancellationToken cancellationToken)
    {
        Results = [.. messages.SelectMany(m => m.Contents).OfType<FunctionResultContent>().Select(r => $"{r.Exception ?? r.Result}")];
        if (Results.Length == calls.Length)
        {
            return Task.FromResult(new ChatResponse(new ChatMessage(ChatRole.Assistant, Results[^1])));
        }

        (string tool, object arguments) = calls[Results.Length];
        var json = JsonSerializer.SerializeToElement(arguments).Deserialize<Dictionary<string, object?>>();
        var call = new FunctionCallContent($"call-{Results.Length}", tool, json);
        return Task.FromResult(new ChatResponse(new ChatMessage(ChatRole.Assistant, [call])));
    }

    public IAsyncEnumerable<ChatResponseUpdate> GetStreamingResponseAsync(
        IEnumerable<ChatMessage> messages,
        ChatOptions? options,
        CancellationToken cancellationToken
    ) => throw new NotSupportedException();

    public object? GetService(Type serviceType, object? serviceKey = null) => null;

    public void Dispose() { }
}
