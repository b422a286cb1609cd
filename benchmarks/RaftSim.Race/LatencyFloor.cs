using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace RaftSim.Race;

/// <summary>
/// Measures the lower bound of commit latency on this machine: the leader's message to a follower, the follower's fsync, and the
/// response. A client in another process adds its own round trip.
/// </summary>
internal static partial class LatencyFloor
{
    private const int Rounds = 500;
    private const int Bytes = 512;

    /// <summary>
    /// Returns median latencies in milliseconds: a single fsync, an fsync concurrent with two others on the same disk, and a
    /// loopback round trip.
    /// </summary>
    public static (double Sync, double SharedSync, double RoundTrip) Measure(string directory) =>
        (MeasureSyncs(directory, 1), MeasureSyncs(directory, 3), MeasureRoundTrip());

    private static double MeasureSyncs(string directory, int files)
    {
        Task<double>[] writers =
        [
            .. Enumerable.Range(0, files).Select(file => Task.Factory.StartNew(
                () => MeasureSync(Path.Combine(directory, $"limit {file}")),
                CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)),
        ];
        return writers.Average(static writer => writer.GetAwaiter().GetResult());
    }

    private static double MeasureSync(string path)
    {
        byte[] block = new byte[Bytes];
        using SafeFileHandle file = File.OpenHandle(path, FileMode.Create, FileAccess.ReadWrite);
        RandomAccess.Write(file, new byte[Rounds * Bytes], 0);
        Sync(file);
        long offset = 0;
        double median = Median(() =>
        {
            RandomAccess.Write(file, block, offset);
            Sync(file);
            offset += Bytes;
        });
        File.Delete(path);
        return median;
    }

    private static double MeasureRoundTrip()
    {
        using Socket listener = new(SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        using Socket one = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        one.Connect(listener.LocalEndPoint!);
        using Socket other = listener.Accept();
        other.NoDelay = true;
        Thread echo = new(() =>
        {
            byte[] buffer = new byte[Bytes];
            while (other.Receive(buffer) is > 0 and int length)
            {
                other.Send(buffer.AsSpan(0, length));
            }
        });
        echo.Start();
        byte[] block = new byte[Bytes];
        double median = Median(() =>
        {
            one.Send(block);
            for (int left = Bytes; left > 0; left -= one.Receive(block))
            {
            }
        });
        one.Shutdown(SocketShutdown.Send);
        echo.Join();
        return median;
    }

    private static double Median(Action round)
    {
        double[] times = new double[Rounds];
        for (int i = 0; i < Rounds; i++)
        {
            long startedAt = Stopwatch.GetTimestamp();
            round();
            times[i] = Stopwatch.GetElapsedTime(startedAt).TotalMilliseconds;
        }

        Array.Sort(times);
        return times[Rounds / 2];
    }

    private static void Sync(SafeFileHandle file)
    {
        if (DataSync(file) != 0)
        {
            throw new IOException(Marshal.GetLastPInvokeErrorMessage());
        }
    }

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int DataSync(SafeFileHandle file);
}
