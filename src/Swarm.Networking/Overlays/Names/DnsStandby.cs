// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics;
using System.Net;
using System.Security.Cryptography;
using Microsoft.Win32.SafeHandles;
using Swarm.Networking.Dns;

namespace Swarm.Networking.Internal;

/// <summary>
/// Keeps a child process that answers the tasks' DNS queries once this process has exited or crashed. Not thread-safe.
/// </summary>
/// <remarks>
/// The child inherits the servers' sockets, so no query finds a closed port, and reads each new <see cref="DnsTable"/> from a pipe. It
/// starts answering when the pipe closes. It exits when its executable is deleted, which the next process does once it is listening too.
/// </remarks>
/// <param name="directory">The directory for the executable.</param>
/// <param name="openProgram">Opens the executable, or returns null if this build has none.</param>
/// <param name="onProblem">Receives the reason when there is no standby. It isn't called again for the same reason.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class DnsStandby(string directory, Func<Stream?> openProgram, Action<string> onProblem)
{
    private const string Prefix = "dns-standby-";
    private const int TerminatedExitCode = 128 + 15;

#pragma warning disable RS0030 // The name must differ from that of every earlier process.
    private readonly string _program = Path.GetFullPath(Path.Combine(directory, Prefix + RandomNumberGenerator.GetHexString(8, true)));
#pragma warning restore RS0030
    private Process? _process;
    private DnsServer[] _inherited = [];
    private byte[] _table = [];
    private bool _hasReplacedPredecessor;
    private bool _isTerminated;
    private string _problem = "";

    /// <summary>Gives the standby the current servers, which must already receive their queries.</summary>
    internal void Update(IReadOnlyList<(DnsServer Server, IPAddress? ForwardingAddress)> servers, IReadOnlyList<string> namespaces)
    {
        try
        {
            if (!_hasReplacedPredecessor && Directory.Exists(directory))
            {
                Array.ForEach(Directory.GetFiles(directory, Prefix + "*"), File.Delete);
                _hasReplacedPredecessor = true;
            }

            CheckExit();
            if (servers.Count == 0 || _isTerminated)
            {
                Stop();
                return;
            }

            var table = new DnsTable(namespaces, [.. servers.Select(static s => s.Server.Describe(s.ForwardingAddress))]);
            Send([.. servers.Select(static s => s.Server)], table);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or Win32Exception)
        {
            // An outdated standby would answer wrongly. The next update tries again.
            Kill(_process);
            _process = null;
            Report($"{e.Message.TrimEnd('.')}. The directory {directory} must have room for a program, and allow running it");
        }
    }

    /// <summary>Lets the standby answer from now on.</summary>
    /// <returns>False if none is running.</returns>
    internal bool HandOver()
    {
        CheckExit();
        bool isRunning = _process is not null;
        _process?.StandardInput.BaseStream.Dispose();
        _process?.Dispose();
        _process = null;
        return isRunning;
    }

    private static void Kill(Process? process)
    {
        process?.Kill();
        process?.StandardInput.BaseStream.Dispose();
        process?.Dispose();
    }

    private void CheckExit()
    {
        if (_process is not { HasExited: true })
        {
            return;
        }

        // A service manager that signals all of the service's processes would also end a replacement.
        if (_process.ExitCode == TerminatedExitCode)
        {
            _isTerminated = true;
            Report("the standby process was stopped with SIGTERM. Under systemd, set KillMode=process");
        }

        Kill(_process);
        _process = null;
    }

    private void Send(DnsServer[] servers, DnsTable table)
    {
        byte[] bytes = table.ToBytes();
        Process? previous = null;
        try
        {
            // A process can inherit sockets only when it starts.
            if (_process is null || !servers.SequenceEqual(_inherited))
            {
                previous = _process;
                _process = null;
                _process = Start(table);
                _inherited = servers;
                _table = [];
            }

            if (_process is not null && !bytes.AsSpan().SequenceEqual(_table))
            {
                _process.StandardInput.BaseStream.Write([.. BitConverter.GetBytes(bytes.Length), .. bytes]);
                _table = bytes;
                _problem = "";
            }
        }
        finally
        {
            Kill(previous);
        }
    }

    private Process? Start(DnsTable table)
    {
        if (!File.Exists(_program))
        {
            using Stream? content = openProgram();
            if (content is null)
            {
                Report("this build has no guest for this machine. Run eng/release/guest.sh, and build again");
                return null;
            }

            Install(content);
        }

        // With this process's streams, whoever reads its output would never see that end.
        using SafeFileHandle nothing = File.OpenNullHandle();
        IEnumerable<int> sockets = table.Servers.SelectMany(static s => (int[])[s.Udp, s.Tcp]);
        return Process.Start(
            new ProcessStartInfo(_program, ["dns"])
            {
                WorkingDirectory = "/",
                RedirectStandardInput = true,
                StandardOutputHandle = nothing,
                StandardErrorHandle = nothing,
                InheritedHandles = [.. sockets.Select(static fd => new SafeFileHandle(fd, ownsHandle: false))],
                StartDetached = true,
            }
        );
    }

    private void Install(Stream content)
    {
        string incomplete = _program + ".new";
        var options = new FileStreamOptions
        {
            Mode = FileMode.Create,
            Access = FileAccess.Write,
            UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute,
        };
        try
        {
            using (var file = new FileStream(incomplete, options))
            {
                content.CopyTo(file);
            }

            File.Move(incomplete, _program);
        }
        finally
        {
            File.Delete(incomplete);
        }
    }

    private void Stop()
    {
        Kill(_process);
        _process = null;
        if (File.Exists(_program))
        {
            File.Delete(_program);
        }
    }

    private void Report(string problem)
    {
        if (problem != _problem)
        {
            _problem = problem;
            onProblem(problem);
        }
    }
}
