// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Runtime.ExceptionServices;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>One run of a command.</summary>
/// <param name="Cli">The environment of the run.</param>
/// <param name="Result">The parsed command line.</param>
/// <param name="Client">The client of the cluster.</param>
/// <param name="Cancellation">Stops the run.</param>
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
    /// <returns>The value, or the default value if the option is missing.</returns>
    public T? Get<T>(Option<T> option) => Result.GetValue(option);

    /// <summary>
    /// Ends the command if nobody reads its output any longer, for example after <c>| head -n 1</c>. Commands that continue until Ctrl-C call this
    /// method after each write.
    /// </summary>
    /// <exception cref="OperationCanceledException">Nobody reads the output.</exception>
    public void RequireReader()
    {
        if (Cli.IsOutputClosed())
        {
            throw new OperationCanceledException();
        }
    }

    /// <summary>Performs an action for each value of an argument. If it fails for a value, the other values are still processed.</summary>
    /// <param name="run">The action.</param>
    /// <returns>Completes after the last value.</returns>
    /// <exception cref="SwarmException">The last error. The earlier errors were printed.</exception>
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
                    break; // No manager responds, so the other values would have the same error.
                }
            }
        }

        if (last is not null)
        {
            ExceptionDispatchInfo.Throw(last);
        }
    }

    /// <summary>Reads the names of services, nodes and networks. With --no-resolve, ids take the place of the names.</summary>
    public Task<Names> ReadNamesAsync() => Names.ReadAsync(Client, !Get(Cli.NoResolve), Cancellation);

    /// <summary>Prints objects as ids, JSON, a table or with a template, as the flags select.</summary>
    /// <typeparam name="T">The type of the objects.</typeparam>
    /// <param name="flags">The flags that select the format.</param>
    /// <param name="id">Gets the id of an object.</param>
    /// <param name="table">Creates the table. It has one row for each object, in the same order.</param>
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

    /// <summary>Prints warnings, each with a full stop at its end.</summary>
    /// <param name="warnings">The texts.</param>
    /// <returns>Completes when they are printed.</returns>
    public async Task WarnAsync(IEnumerable<string> warnings)
    {
        foreach (string warning in warnings)
        {
            await Cli.Error.WriteLineAsync($"Warning: {warning.TrimEnd('.')}.");
        }
    }

    /// <summary>Prints what a new spec does to the data of a service. Call this before the change.</summary>
    /// <param name="spec">The new spec.</param>
    /// <param name="stored">The current spec. Null for a new service.</param>
    /// <returns>Completes when the warnings are printed.</returns>
    public async Task WarnAboutDataAsync(ServiceSpec spec, ServiceSpec? stored) =>
        await WarnAsync(await Client.Services.FindDataRisksAsync(spec, stored, cancellationToken: Cancellation));
}
