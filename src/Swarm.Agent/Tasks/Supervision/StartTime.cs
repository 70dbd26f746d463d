// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Agent.Tasks;

/// <summary>
/// When a program started. The monotonic clock counts from the machine's boot, so its readings remain valid when the agent restarts.
/// </summary>
internal sealed record StartTime(string BootId, long Timestamp, long UtcTicks)
{
    private static readonly string CurrentBootId = ReadBootId();
    private static readonly TimeSpan MaxClockDrift = TimeSpan.FromSeconds(10);

    public static StartTime Now(TimeProvider time) => new(CurrentBootId, time.GetTimestamp(), time.GetUtcNow().UtcTicks);

    /// <summary>Gets the elapsed time, falling back to the wall clock only after a reboot.</summary>
    public TimeSpan GetElapsed(TimeProvider time) => HasRebooted(time) ? GetWallTime(time) : time.GetElapsedTime(Timestamp);

    /// <summary>Gets whether unflushed writes may have been lost. Without a boot ID, the only sign is that the clocks disagree.</summary>
    public bool MayHaveRebooted(TimeProvider time) =>
        HasRebooted(time) || (BootId.Length == 0 && (GetWallTime(time) - time.GetElapsedTime(Timestamp)).Duration() > MaxClockDrift);

    private bool HasRebooted(TimeProvider time) => BootId != CurrentBootId || time.GetTimestamp() < Timestamp;

    private TimeSpan GetWallTime(TimeProvider time) => TimeSpan.FromTicks(Math.Max(0, time.GetUtcNow().UtcTicks - UtcTicks));

    private static string ReadBootId()
    {
        try
        {
            return OperatingSystem.IsLinux() ? File.ReadAllText("/proc/sys/kernel/random/boot_id").Trim() : "";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }
}
