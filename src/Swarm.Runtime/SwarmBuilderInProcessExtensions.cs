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
    /// <summary>Adds an executor. Each task uses the first added executor that can run it.</summary>
    /// <param name="create">Creates the executor.</param>
    public static ISwarmBuilder UseExecutor(this ISwarmBuilder builder, Func<IServiceProvider, IExecutor> create)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(create);
        builder.Services.AddSingleton(create);
        return builder;
    }

    /// <summary>
    /// Adds the executor that runs tasks as delegates inside this program. Messages that tasks write to the program's loggers also appear
    /// in the log of the task. Several calls configure the same executor.
    /// </summary>
    /// <param name="register">Registers the delegates by name on the executor.</param>
    /// <param name="configure">Changes the options. By default, tasks can use the services of the application.</param>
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

    /// <summary>The arguments of one call of <see cref="UseInProcessExecutor"/>.</summary>
    private sealed record InProcessSetup(Action<InProcessExecutor> Register);
}
