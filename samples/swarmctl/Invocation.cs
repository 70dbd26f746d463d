// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Runtime.ExceptionServices;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The context for a single command invocation.</summary>
/// <param name="Cli">The CLI context.</param>
/// <param name="Result">The parsed command line.</param>
/// <param name="Client">The cluster client.</param>
/// <param name="Cancellation">Cancels the command.</param>
internal sealed record Invocation(Cli Cli, ParseResult Result, SwarmClient Client, CancellationToken Cancellation)
{
    /// <summary>Gets the writer for results.</summary>
    public TextWriter Output => Cli.Output;

    /// <summary>Gets the current time.</summary>
    public DateTimeOffset Now => Cli.Time.GetUtcNow();

    /// <summary>Gets the value of an argument.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <returns>The value.</returns>
    public T Get<T>(Argument<T> argument) => Result.GetRequiredValue(argument);

    /// <summary>Gets the value of an option.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <returns>The value, or the default if the option was omitted.</returns>
    public T? Get<T>(Option<T> option) => Result.GetValue(option);

    /// <summary>
    /// Cancels the command if its output pipe has been closed, for example by <c>| head -n 1</c>. Streaming commands call this after each
    /// write.
    /// </summary>
    /// <exception cref="OperationCanceledException">The output pipe is closed.</exception>
    public void ThrowIfOutputClosed()
    {
        if (Cli.IsOutputClosed())
        {
            throw new OperationCanceledException();
        }
    }

    /// <summary>Runs an action for each value of an argument, continuing after errors unless the cluster is unavailable.</summary>
    /// <param name="run">The action.</param>
    /// <returns>A task that completes when all values have been processed.</returns>
    /// <exception cref="SwarmException">The action failed. The last error is thrown and earlier ones are printed.</exception>
    public Task ForEachAsync(Argument<string[]> argument, Func<string, Task> run) => ForEachAsync(Get(argument), run);

    /// <summary>Runs an action for each value, continuing after errors.</summary>
    public async Task ForEachAsync(string[] values, Func<string, Task> run)
    {
        SwarmException? last = null;
        foreach (string value in values)
        {
            try
            {
                await run(value);
            }
            catch (SwarmException e)
            {
                if (last is not null)
                {
                    await Cli.Error.WriteLineAsync("Error: " + last.Explain());
                }

                last = e;
                if (e.Code == SwarmErrorCode.Unavailable)
                {
                    break; // No manager is responding, so the remaining values would fail too.
                }
            }
        }

        if (last is not null)
        {
            ExceptionDispatchInfo.Throw(last);
        }
    }

    /// <summary>Fetches service, node and network names. With --no-resolve, IDs are used instead.</summary>
    public Task<Names> ReadNamesAsync() => Names.ReadAsync(Client, !Get(Cli.NoResolve), Cancellation);

    /// <summary>Prints objects in the format that the flags select: IDs, JSON, a table or a template.</summary>
    /// <typeparam name="T">The type of the objects.</typeparam>
    /// <param name="flags">The flags that select the format.</param>
    /// <param name="id">Gets an object's ID.</param>
    /// <param name="table">Creates a table with one row per object, in the same order.</param>
    public void PrintList<T>(ListFlags flags, IReadOnlyList<T> objects, Func<T, string> id, Func<TextTable> table)
        where T : IMessage
    {
        if (Get(flags.Quiet))
        {
            foreach (T o in objects)
            {
                Output.WriteLine(id(o));
            }

            return;
        }

        switch (Get(flags.Format.Option))
        {
            case { IsJson: true }:
                Json.Write(Output, objects.Cast<IMessage>());
                break;
            case { Template: { } template }:
                table().WriteTo(Output, template, [.. objects.Cast<IMessage>()]);
                break;
            default:
                table().WriteTo(Output);
                break;
        }
    }

    /// <summary>Prints warnings, ending each with a period.</summary>
    /// <param name="warnings">The warning messages.</param>
    /// <returns>A task that completes when the warnings have been printed.</returns>
    public async Task WarnAsync(IEnumerable<string> warnings)
    {
        foreach (string warning in warnings)
        {
            await Cli.Error.WriteLineAsync($"Warning: {warning.TrimEnd('.')}.");
        }
    }

    /// <summary>Warns if a new spec puts a service's data at risk. Call this before applying the spec.</summary>
    /// <param name="spec">The new spec.</param>
    /// <param name="stored">The current spec, or null for a new service.</param>
    /// <returns>A task that completes when the warnings have been printed.</returns>
    public async Task WarnAboutDataAsync(ServiceSpec spec, ServiceSpec? stored) =>
        await WarnAsync(await Client.Services.FindDataRisksAsync(spec, stored, cancellationToken: Cancellation));
}
