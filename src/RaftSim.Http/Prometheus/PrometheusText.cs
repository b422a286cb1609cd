using System.ComponentModel;
using System.Diagnostics;
using Microsoft.AspNetCore.Http;
using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>The response to a scrape: the metrics with Nomad's names, the servers' instruments, and the process.</summary>
internal static class PrometheusText
{
    private const string ContentType = "text/plain; version=0.0.4; charset=utf-8; escaping=underscores";
    private const string Counter = "counter";
    private const string Gauge = "gauge";

    private static readonly double[] _quantiles = [0.5, 0.9, 0.99];

    /// <summary>Creates the response.</summary>
    public static ApiResult Of(MetricsSnapshot stats, MeterCollector instruments)
    {
        PrometheusWriter writer = new();
        foreach ((string name, double value) in stats.Gauges)
        {
            writer.Metric(PrometheusWriter.NameOf(name), Gauge, name, value);
        }

        if (stats.Leader is { } leader)
        {
            WriteLeader(writer, leader);
        }

        instruments.WriteTo(writer);
        WriteHeap(writer);
        WriteProcess(writer);
        return new ApiResult(StatusCodes.Status200OK, ContentType, writer.ToUtf8());
    }

    private static void WriteLeader(PrometheusWriter writer, LeaderStats stats)
    {
        string applied = PrometheusWriter.NameOf(MetricsSnapshot.ApplyCounterName);
        writer.Metric(applied, Counter, "Entries that this server has committed as the leader.", stats.Entries);

        string contact = PrometheusWriter.NameOf(MetricsSnapshot.LastContactName);
        writer.Begin(contact, "summary", "Time since the leader's last contact with each voter, in milliseconds.");
        writer.Sample($"{contact}_sum", stats.ContactSum);
        writer.Sample($"{contact}_count", stats.ContactCount);
        long[] sorted = [.. stats.RecentContacts.Order()];
        foreach (double rank in _quantiles)
        {
            double value = sorted is [] ? double.NaN : sorted[(int)Math.Ceiling(rank * sorted.Length) - 1];
            writer.Sample(contact, value, PrometheusWriter.Label("quantile", PrometheusWriter.Format(rank)));
        }
    }

    private static void WriteHeap(PrometheusWriter writer)
    {
        const string Collections = "dotnet_collection_count_total";
        writer.Metric("dotnet_total_memory_bytes", Gauge, "Bytes in use on the managed heap.", GC.GetTotalMemory(false));
        writer.Begin(Collections, Counter, "Garbage collections, by generation.");
        for (int generation = 0; generation <= GC.MaxGeneration; generation++)
        {
            string label = PrometheusWriter.Label("generation", PrometheusWriter.Format(generation));
            writer.Sample(Collections, GC.CollectionCount(generation), label);
        }
    }

    private static void WriteProcess(PrometheusWriter writer)
    {
        try
        {
            using var process = Process.GetCurrentProcess();
            double startedAt = (process.StartTime.ToUniversalTime() - DateTime.UnixEpoch).TotalSeconds;
            writer.Metric("process_start_time_seconds", Gauge, "The start of the process, in Unix time.", startedAt);
            writer.Metric("process_cpu_seconds_total", Counter, "CPU time used.", process.TotalProcessorTime.TotalSeconds);
            writer.Metric("process_virtual_memory_bytes", Gauge, "Address space in use.", process.VirtualMemorySize64);
            writer.Metric("process_working_set_bytes", Gauge, "Resident memory.", process.WorkingSet64);
            writer.Metric("process_private_memory_bytes", Gauge, "Memory that is not shared.", process.PrivateMemorySize64);
            writer.Metric("process_open_handles", Gauge, "Open handles or file descriptors.", process.HandleCount);
            writer.Metric("process_num_threads", Gauge, "Threads of the process.", process.Threads.Count);
        }
        catch (Exception e) when (e is Win32Exception or InvalidOperationException or IOException or UnauthorizedAccessException)
        {
            // A sandbox may hide /proc, or no file descriptor may be left to read it. The other metrics are still of use.
        }
    }
}
