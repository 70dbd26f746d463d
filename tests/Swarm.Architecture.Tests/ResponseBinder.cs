// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;

namespace Swarm.Architecture.Tests;

/// <summary>
/// Calls each method of a service with an empty request, and collects the messages of <c>Unimplemented</c> errors. The message is empty
/// for any other outcome.
/// </summary>
internal sealed class ResponseBinder(Func<ServerCallContext> call) : ServiceBinderBase
{
    private static readonly TimeSpan Limit = TestLimits.Hang;

    public Dictionary<string, string> Messages { get; } = new(StringComparer.Ordinal);

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        UnaryServerMethod<TRequest, TResponse>? handler
    ) => Call(method, () => handler!(New<TRequest>(), call()));

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        ServerStreamingServerMethod<TRequest, TResponse>? handler
    ) => Call(method, () => handler!(New<TRequest>(), null!, call()));

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        ClientStreamingServerMethod<TRequest, TResponse>? handler
    ) => Call(method, () => handler!(null!, call()));

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        DuplexStreamingServerMethod<TRequest, TResponse>? handler
    ) => Call(method, () => handler!(null!, null!, call()));

    private static T New<T>() => (T)Activator.CreateInstance(typeof(T), nonPublic: true)!;

    private void Call(IMethod method, Func<Task> ask)
    {
        string message;
        try
        {
            Task response = ask();

            // Calls that the manager forwards to the leader complete asynchronously. Every call has a deadline, so the wait is short.
            Task.WaitAny([response], Limit);
            message = MessageOf(response.Exception?.InnerException);
        }
        catch (Exception e) when (e is SwarmException or RpcException or NullReferenceException or ArgumentException)
        {
            // No streams are supplied, so a method fails as soon as it uses one. Only an error before that point counts.
            message = MessageOf(e);
        }

        Messages.Add(method.FullName, message);
    }

    private static string MessageOf(Exception? problem) =>
        problem switch
        {
            SwarmException { Code: SwarmErrorCode.Unimplemented } rejected => rejected.Message,
            RpcException { StatusCode: StatusCode.Unimplemented } rejected =>
            // The generated base class throws this error without a message.
            rejected.Status.Detail.Length > 0
                ? rejected.Status.Detail
                : "not written",
            _ => "",
        };
}
