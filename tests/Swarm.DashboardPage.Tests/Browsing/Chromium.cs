// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using PuppeteerSharp;

namespace Swarm.DashboardPage.Tests.Browsing;

/// <summary>The installed Chromium, in headless mode. If it exits, the next test gets a new instance. Not thread-safe.</summary>
internal sealed class Chromium : IAsyncDisposable
{
    /// <summary>
    /// An alias for this machine. Browsers treat it like a server on the local network, with less trust than <c>localhost</c>.
    /// </summary>
    public const string OtherName = "shop.test";

    // A process killed by a signal exits with this value plus the signal number.
    private const int SignalBase = 128;

    // Without the last argument, Chromium exits after its GPU process fails three times, which can happen on a busy machine.
    private static readonly string[] Arguments =
    [
        "--disable-gpu",
        "--disable-quic",
        "--no-proxy-server",
        $"--host-resolver-rules=\"MAP {OtherName} 127.0.0.1\"",
        "--disable-gpu-process-crash-limit",
    ];

    private IBrowser? _browser;

    /// <summary>Describes how the browser process exited. A script that times out kills all of its processes with signal 15.</summary>
    /// <param name="browser">A browser that is no longer connected.</param>
    public static async Task<string> DescribeEndAsync(IBrowser browser)
    {
        using var limit = new CancellationTokenSource(TestLimits.Hang);
        Process program = browser.Process;
        await program.WaitForExitAsync(limit.Token);
        return program.ExitCode > SignalBase
            ? $"Chromium ended during the test, because it received signal {program.ExitCode - SignalBase}."
            : $"Chromium ended during the test, with exit code {program.ExitCode}.";
    }

    /// <summary>Gets the browser, starting it if necessary.</summary>
    public async Task<IBrowser> GetAsync()
    {
        if (_browser is { IsConnected: false } ended)
        {
            _browser = null;
            await ended.DisposeAsync();
        }

        return _browser ??= await Puppeteer.LaunchAsync(
            new LaunchOptions
            {
                ExecutablePath = TestMachine.FindProgram(TestMachine.Browser),
                AcceptInsecureCerts = true,
                Timeout = (int)TestLimits.Hang.TotalMilliseconds,
                ProtocolTimeout = (int)TestLimits.Hang.TotalMilliseconds,

                // Chromium cannot create its sandbox as root.
                Args = Environment.IsPrivilegedProcess ? [.. Arguments, "--no-sandbox"] : Arguments,
            }
        );
    }

    /// <summary>Closes the browser and deletes its files.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_browser is not null)
        {
            await _browser.DisposeAsync();
        }
    }
}
