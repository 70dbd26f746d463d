// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Swarm.Core;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds executors to a node.</summary>
public static class SwarmBuilderInProcessExtensions
{
    /// <summary>Adds an executor. Each task goes to the first registered executor that can run it.</summary>
    /// <param name="create">Creates the executor.</param>
    public static ISwarmBuilder UseExecutor(this ISwarmBuilder builder, Func<IServiceProvider, IExecutor> create)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(create);
        builder.Services.AddSingleton(create);
        return builder;
    }

    /// <summary>
    /// Adds an executor that runs tasks as in-process delegates. Messages that a task writes to the application's loggers also appear in
    /// the task's log. Multiple calls configure the same executor.
    /// </summary>
    /// <param name="register">Registers named delegates with the executor.</param>
    /// <param name="configure">Configures the options. By default, tasks can use the application's services.</param>
    public static ISwarmBuilder UseInProcessExecutor(
        this ISwarmBuilder builder,
        Action<InProcessExecutor> register,
        Action<InProcessExecutorOptions>? configure = null
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(register);
        builder.Services.AddOptions<InProcessExecutorOptions>().Configure(configure ?? (static _ => { }));
        builder.Services.AddSingleton(new InProcessSetup(register));
        if (builder.Services.Any(static s => s.ServiceType == typeof(InProcessExecutor)))
        {
            return builder;
        }

        builder.Services.TryAddEnumerable(ServiceDescriptor.Singleton<ILoggerProvider, InProcessTaskLoggerProvider>());
        builder.Services.AddSingleton(CreateInProcessExecutor);
        return builder.UseExecutor(static services => services.GetRequiredService<InProcessExecutor>());
    }

    private static InProcessExecutor CreateInProcessExecutor(IServiceProvider services)
    {
        InProcessSetup[] setups = [.. services.GetServices<InProcessSetup>()];
        InProcessExecutorOptions options = services.GetRequiredService<IOptions<InProcessExecutorOptions>>().Value;
        options.Services ??= services;
        var executor = new InProcessExecutor(services.GetRequiredService<IMailboxFactory>(), options);
        Array.ForEach(setups, setup => setup.Register(executor));
        return executor;
    }

    /// <summary>The registration callback from one call to <see cref="UseInProcessExecutor"/>.</summary>
    private sealed record InProcessSetup(Action<InProcessExecutor> Register);
}
