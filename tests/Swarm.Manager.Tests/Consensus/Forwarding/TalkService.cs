// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Grpc.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Manager.Tests.Forwarding;

/// <summary>
/// A test service that has one method of each gRPC call type and records its calls. The request string selects the behavior.
/// </summary>
internal sealed class TalkService(int number, TimeProvider time)
{
    private static readonly Marshaller<string> Text = Marshallers.Create(Encoding.UTF8.GetBytes, Encoding.UTF8.GetString);

    public static Method<string, string> Say { get; } = new(MethodType.Unary, "test.Talk", "Say", Text, Text);

    public static Method<string, string> GetNextNumber { get; } = new(MethodType.Unary, "test.Talk", "GetNextNumber", Text, Text);

    public static Method<string, string> GetWord { get; } = new(MethodType.Unary, "test.Talk", "GetWord", Text, Text);

    public static Method<string, string> Gather { get; } = new(MethodType.ClientStreaming, "test.Talk", "Gather", Text, Text);

    public static Method<string, string> Tell { get; } = new(MethodType.ServerStreaming, "test.Talk", "Tell", Text, Text);

    public static Method<string, string> Chat { get; } = new(MethodType.DuplexStreaming, "test.Talk", "Chat", Text, Text);

    public List<string> Done { get; } = [];

    public ICallerIdentity? Caller { get; private set; }

    public Metadata Headers { get; private set; } = [];

    public DateTime Deadline { get; private set; }

    public int Open { get; private set; }

    public int Written { get; private set; }

    /// <summary>The error that every unary call to this manager fails with, or null.</summary>
    public Exception? Rejection { get; set; }

    public ServerServiceDefinition Bind() =>
        ServerServiceDefinition
            .CreateBuilder()
            .AddMethod(Say, SayAsync)
            .AddMethod(GetWord, SayAsync)
            .AddMethod(GetNextNumber, SayAsync)
            .AddMethod(Gather, async (requests, context) =>
            {
                await BeginAsync(context);
                List<string> all = [];
                await While(context, async () =>
                {
                    while (await requests.MoveNext(context.CancellationToken))
                    {
                        all.Add(requests.Current);
                    }
                });
                return $"{number}:{string.Join(',', all)}";
            })
            .AddMethod(Tell, async (request, responses, context) =>
            {
                await BeginAsync(context);
                int count = int.Parse(request, System.Globalization.CultureInfo.InvariantCulture);
                await While(context, async () =>
                {
                    for (int i = 0; i < count; i++)
                    {
                        await responses.WriteAsync($"{number}:{i}");
                        Written++;
                    }

                    if (count == 1)
                    {
                        await HangAsync(context);
                    }
                });
            })
            .AddMethod(Chat, async (requests, responses, context) =>
            {
                await BeginAsync(context);
                await While(context, async () =>
                {
                    while (await requests.MoveNext(context.CancellationToken))
                    {
                        await responses.WriteAsync($"{number}:{requests.Current}");
                    }
                });
            })
            .Build();

    private async Task<string> SayAsync(string request, ServerCallContext context)
    {
        if (Rejection is { } rejection)
        {
            throw rejection;
        }

        Done.Add(request);
        await BeginAsync(context);
        switch (request)
        {
            case "hang":
                await While(context, () => HangAsync(context));
                break;
            case "slow":
                await While(context, () => Task.Delay(TimeSpan.FromSeconds(1), time));
                break;
            case "fail":
                throw new RpcException(
                    new Status(StatusCode.DataLoss, "words are lost"),
                    new Metadata { { "why", "wind" }, { "raw-bin", [0, 255] } }
                );
        }

        return $"{number}:{request}";
    }

    private static Task HangAsync(ServerCallContext context)
    {
        var end = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        context.CancellationToken.Register(() => end.TrySetCanceled(context.CancellationToken));
        return end.Task;
    }

    private async Task BeginAsync(ServerCallContext context)
    {
        Caller = context.GetCaller();
        Headers = context.RequestHeaders;
        Deadline = context.Deadline;
        context.ResponseTrailers.Add("after", number.ToString(System.Globalization.CultureInfo.InvariantCulture));
        await context.WriteResponseHeadersAsync(new Metadata { { "before", $"{number}" } });
    }

    private async Task While(ServerCallContext context, Func<Task> work)
    {
        Open++;
        try
        {
            await work();
        }
        finally
        {
            Open--;
        }
    }
}
