// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging.Console;

namespace Swarmd;

/// <summary>Creates the application host and configures logging and shutdown.</summary>
internal static class ProgramHost
{
    private static readonly TimeSpan ShutdownTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Creates a minimal host builder that ignores environment variables and configuration files.</summary>
    /// <param name="level">The minimum log level.</param>
    public static HostApplicationBuilder Create(LogLevel level)
    {
        HostApplicationBuilder host = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { ApplicationName = "swarmd" });
        host.Logging.SetMinimumLevel(level);
        host.Logging.AddFilter("Microsoft", LogLevel.Warning).AddFilter("Grpc", LogLevel.Warning).AddFilter("Yarp", LogLevel.Warning);

        // Startup failures are already printed as a single line, so suppress the host's stack trace.
        host.Logging.AddFilter("Microsoft.Extensions.Hosting.Internal.Host", LogLevel.None);
        host.Logging.AddSimpleConsole(static console =>
        {
            console.SingleLine = true;
            console.UseUtcTimestamp = true;
            console.TimestampFormat = "yyyy-MM-ddTHH:mm:ss.fffZ ";
            console.ColorBehavior = LoggerColorBehavior.Disabled;
        });
        host.Services.Configure<HostOptions>(static o => o.ShutdownTimeout = ShutdownTimeout);
        host.Services.AddSingleton<IHostLifetime, SignalLifetime>();

        // Under systemd, enables readiness notification and journal log formatting. Otherwise a no-op.
        host.Services.AddSystemd();
        return host;
    }
}
