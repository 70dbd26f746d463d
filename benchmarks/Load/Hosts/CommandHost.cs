// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Load.Hosts;

/// <summary>A child process of a <see cref="HostGroup"/>. It answers each "COMMAND COUNT" input line with one number.</summary>
internal abstract class CommandHost
{
    protected IServiceProvider Services { get; private set; } = null!;

    public async Task RunAsync()
    {
        // Standard output is reserved for responses.
        TextWriter responses = Console.Out;
        Console.SetOut(Console.Error);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.SetMinimumLevel(LogLevel.Error).AddConsole();
        Configure(builder);
        using IHost host = builder.Build();
        Services = host.Services;
        await host.StartAsync();

        // ReadLine blocks, so keep it off the thread pool.
        while (await Task.Factory.StartNew(Console.ReadLine, default, TaskCreationOptions.LongRunning, TaskScheduler.Default) is { } line)
        {
            string[] words = line.Split(' ');
            responses.WriteLine(words[0] == "started" ? 1 : await ExecuteAsync(words[0], int.Parse(words[1], null)));
        }
    }

    protected abstract void Configure(HostApplicationBuilder builder);

    protected abstract Task<double> ExecuteAsync(string command, int count);
}
