// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>A job whose requests are JSON, and go to an <see cref="IJobHandler{TRequest}"/>.</summary>
/// <typeparam name="TRequest">The type of the requests.</typeparam>
internal sealed class HandlerJob<TRequest>(string id, JobOptions options, JsonTypeInfo<TRequest> json, IServiceScopeFactory scopes)
    : JobWork(id, options, scopes)
{
    public override Type Type => typeof(TRequest);

    /// <exception cref="ArgumentException">The request is too large.</exception>
    public ByteString Serialize(TRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        if (json is { Kind: JsonTypeInfoKind.Object, PolymorphismOptions: null } && request.GetType() != Type && !Type.IsValueType)
        {
            throw new ArgumentException(
                $"A {request.GetType().Name} would arrive as a {Type.Name}, without its own members. Add [JsonDerivedType] to {Type.Name}.",
                nameof(request)
            );
        }

        byte[] data = JsonSerializer.SerializeToUtf8Bytes(request, json);
        if (data.Length > ClaimLimits.MaxArgumentBytes)
        {
            throw new ArgumentException(
                $"The JSON of the request has {data.Length} bytes, but the limit is {ClaimLimits.MaxArgumentBytes}. "
                    + "Store larger data in your database, and pass its key.",
                nameof(request)
            );
        }

        return UnsafeByteOperations.UnsafeWrap(data);
    }

    protected override Task InvokeAsync(IServiceProvider scope, Claim request, JobAttempt attempt, CancellationToken stop)
    {
        TRequest read = Deserialize(request.Data);
        return scope.GetRequiredService<IJobHandler<TRequest>>().HandleAsync(read, attempt, stop);
    }

    private TRequest Deserialize(ByteString data)
    {
        try
        {
            return JsonSerializer.Deserialize(data.Span, json) ?? throw new JsonException("The JSON is null.");
        }
        catch (Exception e) when (e is JsonException or NotSupportedException)
        {
            string message =
                $"This version cannot read the request as {typeof(TRequest).Name}. Deploy one that can, then retry it. {e.Message}";
            throw new UnreadableRequestException(new JsonException(message, e));
        }
    }
}
